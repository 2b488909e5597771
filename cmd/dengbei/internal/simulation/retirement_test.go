//go:build e2e && linux

package simulation

func (w *world) retireKeys() {
	need(w.whole()) // a voter's retirement replaces the log's key, which waits for every voter
	w.retire(pick(w, w.centres, (*centre).up))
}

func (w *world) retire(c *centre) {
	c.operator.do("key retire")
	w.split(c)
}
