// Package integration tests the services of a node through their exported names, without processes. It has no code of its own.
//
// Each test binary links the whole node, which takes longer than most of these tests run. So the services share one, with a file for each.
package integration
