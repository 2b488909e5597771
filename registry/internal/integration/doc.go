// Package integration tests small packages of the registry through their exported names. It has no code of its own.
//
// Linking a test binary for each would take longer than their tests run. So they share one, with a file for each.
package integration
