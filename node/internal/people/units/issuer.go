package units

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"dengbei/node/internal/host/call"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// sealedIssuer is sealed with a unit's entry if its first key was issued by another officer than the one who entered it.
const sealedIssuer = "issuer"

// Issuer returns the officer of a small archive who has issued a unit's first credential or browser link, as "<account>@<code>". That
// officer could have kept it without a colleague's knowledge, and so does not approve what the unit asks for. Later keys take two officers.
// It is empty under full separation, where issuing and approving are the duties of different people.
func (s *Service) Issuer(unit string) (string, error) {
	if s.c.Accounts.Staffing() != account.Small {
		return "", nil
	}
	versions, err := s.c.Ledger.State().UnitVersions(unit)
	if err != nil {
		return "", err
	}
	u, err := s.c.Ledger.State().Unit(unit)
	if err != nil {
		return "", err
	}
	// An entry that cannot be opened was sealed by another centre or an earlier build, and names none of this centre's officers.
	versions = append(versions, u)
	first, _ := s.c.Keys.OpenHidden(versions[0].GetSealed())
	last, _ := s.c.Keys.OpenHidden(u.GetSealed())

	noted := slices.IndexFunc(versions, func(v *registrypb.Unit) bool { // later versions repeat it
		hidden, _ := s.c.Keys.OpenHidden(v.GetSealed())
		return hidden.Fields[sealedIssuer] == last.Fields[sealedIssuer]
	})
	return s.c.PresentAccount(cmp.Or(last.Fields[sealedIssuer], first.Fields[sealedBy]), versions[noted].GetRegisteredAtMillis())
}

// noteIssuer makes the caller the [Service.Issuer] of a unit that has never had a key.
func (s *Service) noteIssuer(ctx context.Context, unit string) error {
	if _, err := s.c.Ledger.State().Registrant(unit); !errors.Is(err, registry.ErrNotFound) {
		return err
	}
	by := call.AccountOf(rpc.CallerOf(ctx).Subject)
	if issuer, err := s.Issuer(unit); err != nil || issuer == by || s.c.Accounts.Staffing() != account.Small {
		return err
	}
	d, err := s.draft(ctx, unit, registry.UnitCorrected, "")
	if err != nil {
		return err
	}
	d.hidden.Fields[sealedIssuer] = by
	_, err = s.putUnit(ctx, d)
	return err
}
