// Package runbook tests docs/operations/runbook by following it word by word on machines with nothing but Debian and our package.
// The tests that boot machines need the build tag e2e, and root.
package runbook
