// Package version says which build this is.
package version

// version is the release that this tree becomes. deploy/packages/build reads it here, and has the linker set a longer one.
var version = "0.7"

// String returns the version number, such as 0.7, or 0.7.1520 for a program from a package.
func String() string { return version }
