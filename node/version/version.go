// Package version says which build this is.
package version

// version is set by the linker: see deploy/packages/build.
var version = "unpackaged"

// String returns the version of the package that the program has come in.
func String() string { return version }
