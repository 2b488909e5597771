// Package runbook tests docs/operations/runbook by following it word by word on machines with nothing but Debian and our package.
package runbook
