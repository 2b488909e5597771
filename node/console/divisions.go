package console

import (
	"dengbei/registry"
	"dengbei/registry/certificate"
)

// divisions returns the network's table, asking the node once for each request. If it does not answer, the built-in names stand in.
func (c *console) divisions(v *visit) *registry.DivisionTable {
	if c.me == nil || c.Client == nil || c.Divisions == nil { // nobody has signed in, or the caller made the client itself
		return registry.BuiltinDivisions()
	}
	if v.divisions == nil {
		v.divisions, _ = c.DivisionTable(v.ctx)
	}
	return v.divisions
}

// centreName puts its division's name to the code or server ID of a centre.
func centreName(divisions *registry.DivisionTable, id string) string {
	if name := divisions.Name(id[:min(len(id), 6)]); name != "" {
		id = name + " " + id
	}
	return certificate.Printable(id)
}
