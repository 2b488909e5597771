package console

// waiting counts what lower centres wait for, by the first part of the path where it is done. "due" has the total.
func (c *console) waiting(v *visit) map[string]int {
	return map[string]int{"due": len(c.dutiesDue(v))}
}
