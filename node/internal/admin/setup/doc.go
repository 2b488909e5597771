// Package setup takes a centre from an empty directory to its daily work, in a browser.
//
// Before there is a node, [Wizard] serves one form and founds or joins a network. The running node's [Service] then makes the officers'
// accounts, recovers the centre if it was lost, registers the archive as a unit, and hands out escrow shares. Each step is stored before the
// next begins and can be repeated, so set-up continues after a crash. docs/formats/setup.md describes the files.
package setup
