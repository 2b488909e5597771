package retrieval

import (
	"context"
	"fmt"
	"slices"

	"dengbei/node/message"
	"dengbei/node/rpc"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// ErrWithheld is returned for an item with a secrecy mark that no officer has cleared.
var ErrWithheld = fmt.Errorf("%w", rpc.ErrDenied)

func errWithheld(id item.ID) error {
	return message.New("mark.withheld", "item", id.String()).Wrap(ErrWithheld)
}

// NoneWithheld returns an error matching [ErrWithheld] if one of some items of a record is withheld; without ordinals, if any is.
func (s *Service) NoneWithheld(ctx context.Context, rec *registrypb.Record, ordinals ...int) error {
	withheld, err := s.search.Withheld(ctx, rec)
	for ordinal := range withheld {
		if len(ordinals) == 0 || ordinal == 0 || slices.Contains(ordinals, ordinal) {
			return errWithheld(item.ID{Record: rec.GetNumber(), Ordinal: max(ordinal, 1)})
		}
	}
	return err
}
