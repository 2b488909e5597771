// Package runbook has what operators follow, and a test that follows it word by word on machines with nothing but Debian and our package.
package runbook
