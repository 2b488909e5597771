// Package simulation has only tests. They drive a network of real nodes through ten years of random events, on a clock that they move,
// and compare it with a model after each event. See docs/design/simulation.md.
package simulation
