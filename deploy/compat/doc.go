// Package compat holds the tests that compare this tree with every release, which they build from git history: Go names, proto files,
// command lines, routes, configuration keys, stored data and a rolling upgrade. They run if DENGBEI_COMPAT=1. See docs/compatibility.md.
package compat
