package visibility

import (
	"fmt"

	"dengbei/node/rpc"
)

// Refusals that callers tell apart. Both match [rpc.ErrDenied].
var (
	// ErrWithheld is returned for an item with a secrecy mark that no officer has cleared.
	ErrWithheld = fmt.Errorf("%w", rpc.ErrDenied)

	// ErrTradeSecret is returned for a trade secret that is not the caller's own.
	ErrTradeSecret = fmt.Errorf("%w", rpc.ErrDenied)
)
