// Package delivery reads what offices hand in: bags, transfer packages, folders with a catalogue, and ZIP and TAR files of them.
//
// What lies under one path is one package of record. Its bytes are kept as they came and are never rewritten; [Read] says what form the
// package has, what it states of itself, which items (件) it holds, and what is wrong with it. The same reader runs at the sender before
// anything is sent and at the centre over what arrived, and gives the same answers there.
//
// The package decides nothing: a [Fault] names the item of the inspection that it belongs to, the clause, the file and the way out, in
// 中文 and English. It never follows a link or a URL, expands no entity, and unpacks nothing to the disk. Memory is bounded by the number of
// files ([intake.MaxFiles]), not by what they claim to hold.
//
// Sizes are bytes; paths are slash separated.
package delivery
