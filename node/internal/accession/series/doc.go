// Package series keeps the versions of a unit's data set in the quarantine as their changes, and lists series.
//
// A version arrives as a list of chunks. Those that the repository of its series has are read from there; only the others are sent and
// stored, compressed. That repository holds nothing but this series, so what the centre asks for tells a unit nothing about other data.
// [Quarantine] presents such a version as whole files, so that the gate, the inspection and the backup treat it like any submission.
//
// The package decides nothing about a version and deletes none.
package series
