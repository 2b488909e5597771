package supervision

import "dengbei/registry/internal/division"

// DivisionTable says which authority supervises which. It is the registry's DivisionTable, for clients that do not link the state.
type DivisionTable = division.Table

// BuiltinDivisions returns the table that every network begins with.
func BuiltinDivisions() *DivisionTable { return division.Builtin() }
