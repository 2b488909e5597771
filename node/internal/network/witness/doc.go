// Package witness has logs of different networks watch each other, by the protocol of C2SP tlog-witness.
//
// A [Witness] countersigns the checkpoints of other logs. It sees to one thing only, that each goes on where the last one ended: a log
// that shows two people two histories finds no witness for the second. An [Asker] has the checkpoints of our own log countersigned by
// witnesses elsewhere, and says when one of them has seen another log than ours.
package witness
