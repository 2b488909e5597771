package setup

import (
	"errors"
	"fmt"
	"slices"

	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/identity"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/officer/account"
)

// progress is an unfinished set-up. Its file is removed when the recovery sheet is confirmed.
//
// It holds links in the clear. They give access to nothing but what lies in the clear in the same directory.
type progress struct {
	Archive  string    `json:"archive"`
	Officers []officer `json:"officers"`

	// Of the third share beside two officers.
	Superior bool   `json:"superior,omitempty"` // it goes to an officer of the superior, not into the envelope
	Third    string `json:"third,omitempty"`    // that officer, once chosen
	Keeper   string `json:"keeper,omitempty"`   // of the envelope

	Examined  bool       `json:"examined,omitempty"` // Lost is known
	Lost      bool       `json:"lost,omitempty"`     // the registry has repositories of this centre that are not here
	Recovered *recovered `json:"recovered,omitempty"`
	Escrowed  bool       `json:"escrowed,omitempty"` // the bundle that the officers' shares open is registered

	Media mediaProgress `json:"media,omitzero"`

	SharesRefused string `json:"shares_refused,omitempty"` // why those of the form did not open the keys

	SplitAgain bool `json:"split_again,omitempty"` // shares that were saved earlier in this set-up are outdated
}

// officer is one of the people named in the form.
type officer struct {
	FullName string        `json:"full_name"`
	Account  string        `json:"account"`
	Role     identity.Role `json:"role"`

	Further account.RoleSet `json:"further_roles,omitempty"`

	Link string `json:"link,omitempty"` // the secret of the enrolment link
}

// recovered is how a recovery ended.
type recovered struct {
	Records  uint64   `json:"records"`
	Files    uint64   `json:"files"`
	Problems uint64   `json:"problems"`          // records and files that are lost or differ from their certificates
	Details  []string `json:"details,omitempty"` // of the first of them
}

// staff takes the officers from a form. A lost centre has none until its holders are confirmed.
func (p *progress) staff(f form) {
	p.Officers, p.Keeper = f.named(), f.Keeper
	p.Superior = f.Superior && len(p.Officers) == fewestPeople
}

func (p *progress) recovering() bool { return p.Lost && p.Recovered == nil }

// officer returns nil for an account that was not named in the form.
func (p *progress) officer(name string) *officer {
	if i := slices.IndexFunc(p.Officers, func(o officer) bool { return o.Account == name }); i >= 0 {
		return &p.Officers[i]
	}
	return nil
}

func progressFile(cfg config.Config) durable.JSONFile[progress] {
	return durable.JSONFile[progress]{Path: datadir.Setup.Path(cfg), Indent: " ", Checksum: true}
}

// loadProgress returns nil if no set-up is under way.
func loadProgress(cfg config.Config) (*progress, error) {
	p, f := &progress{}, progressFile(cfg)
	found, err := f.Load(p)
	if errors.Is(err, durable.ErrDamaged) { // err would quote from the file
		return nil, fmt.Errorf("%s is damaged: remove it, start again, and split the keys with `dengbei escrow split`", f.Path)
	}
	if err != nil || !found {
		return nil, err
	}
	return p, nil
}
