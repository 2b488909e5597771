// Package e2e holds the end-to-end tests: networks of centres as processes, under load, killed, cut off and damaged. They need the
// build tag e2e and DENGBEI_E2E=1; see [dengbei/deploy/e2e/network] for what else the environment says.
package e2e
