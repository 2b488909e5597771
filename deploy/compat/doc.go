// Package compat holds the tests that compare this tree with the releases, which they build from git history: Go names, proto files,
// command lines, routes, configuration keys, stored data, a rolling and a direct upgrade, and the outcomes of the same
// inputs. They need the build tag e2e. See docs/compatibility.md.
package compat
