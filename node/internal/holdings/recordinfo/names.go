package recordinfo

import (
	"context"
	"math"
	"strings"

	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// ArchiveUnit is the short name of the unit that stands for a centre's archive. Papers take the archive's name from it.
const ArchiveUnit = "archive"

// ArchiveAt returns the name that a centre's archive had at an instant, or "".
func (s *Reader) ArchiveAt(code string, millis int64) (name string) {
	versions, _ := s.c.Ledger.State().UnitVersions(code + "/" + ArchiveUnit) // the division's name stands in
	for _, u := range versions {
		if u.GetRegisteredAtMillis() < millis {
			name = u.GetName()
		}
	}
	return name
}

// ArchiveName returns the present name of this centre's archive, or "".
func (s *Reader) ArchiveName() string { return s.ArchiveAt(s.c.Node.Centre, math.MaxInt64) }

// OfficerName returns the name of the caller, if that is an officer of this centre who has one.
func (s *Reader) OfficerName(ctx context.Context) string {
	if caller := rpc.CallerOf(ctx).Subject; caller.Officer() && caller.Code == s.c.Node.Centre {
		return s.AccountName(caller.Account)
	}
	return ""
}

// AccountName returns the name of the holder of an account of this centre, or "".
func (s *Reader) AccountName(account string) string {
	a, _ := s.c.Accounts.Get(account)
	return a.FullName
}

// NamesOf returns those of a record's authority and unit at its registration, as far as this node knows them.
func (s *Reader) NamesOf(rec *registrypb.Record) (authority, unit string) {
	hidden, _ := s.c.Keys.OpenHidden(rec.GetContent().GetSealed())
	authority, sealed := hidden.Fields[SealedIssuer]
	if !sealed && rec.GetAuthority() == s.c.Node.Centre {
		authority = s.c.Node.Current().AuthorityName
	}
	_, unit, _ = strings.Cut(hidden.Fields[tlog.FieldRegistrant.String()], " ")
	return authority, unit
}
