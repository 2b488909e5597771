package call

import (
	"context"
	"fmt"
	"strings"

	"dengbei/node/identity"
	"dengbei/node/rpc"
)

// AccountOf names an officer whatever credential he uses. The account of a stand-in has her own centre in it already.
func AccountOf(s identity.Subject) string {
	if strings.Contains(s.Account, "@") {
		return s.Account
	}
	return s.Account + "@" + s.Code
}

// RequireOwnCentre refuses callers of other centres: a node takes orders from its own people only.
func RequireOwnCentre(ctx context.Context, centre string) error {
	if caller := rpc.CallerOf(ctx).Subject; caller.Code != centre {
		return fmt.Errorf("%s belongs to centre %s, this is %s: %w", caller, caller.Code, centre, rpc.ErrDenied)
	}
	return nil
}

// RegistrantOf returns the registrant that an account's credential stands for.
func RegistrantOf(s identity.Subject) string { return s.Code + "/" + s.Account }

// AskerOf names who asks. A registrant and an officer may have the same account.
func AskerOf(caller identity.Subject) string {
	if caller.Has(identity.Registrant) {
		return RegistrantOf(caller)
	}
	return AccountOf(caller)
}
