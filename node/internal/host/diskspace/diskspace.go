// Package diskspace measures how much room a file system has.
package diskspace

// Usage is the state of one file system.
type Usage struct {
	FreeBytes int64 // that new files can take: none without inodes
	UsedBytes int64
	NoInodes  bool // too few are left to work with
}

// Of measures the file system that path lies on. On a system that does not tell, it is never full.
func Of(path string) (Usage, error) { return measure(path) }

// Free returns how much can still be written to the file system that path lies on.
func Free(path string) (int64, error) {
	usage, err := Of(path)
	return usage.FreeBytes, err
}
