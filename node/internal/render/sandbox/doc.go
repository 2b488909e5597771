// Package sandbox keeps the programs that open strangers' files from the network and from the node's files, on Linux.
//
// A converter is started by a supervisor: the running executable with an environment mark. The supervisor confines the converter, and ends
// all its processes when the node closes the supervisor's standard input, as it also does by dying.
//
// The package imports only golang.org/x/sys/unix and what that needs, and so is among the first to be initialised. With os/exec or
// path/filepath, each supervisor would first initialise most of the program, which costs a third of what Ghostscript needs for a small PDF.
package sandbox

// MaxOutputBytes bounds any file that a converter writes.
const MaxOutputBytes = 2 << 30

// ShortOfMemory ends the output of a program that came near its limit, or was killed as Linux does when memory runs out.
const ShortOfMemory = "dengbei: short of memory"
