package node

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/emmansun/gmsm/smx509"

	"dengbei/chunkstore/digest"
	"dengbei/node/clamd"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/rpc"
	"dengbei/registry/delivery"
	"dengbei/registry/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/life"
)

var errNoRoots = errors.New("no certificate in PEM is in it")

// InspectionOf reads what is set up for inspections: files, and where a scanner listens. The scheme may also be a link of DA/T 70, such as GD.
func InspectionOf(c config.Inspection) (scheme fournature.Scheme, options fournature.Options, err error) {
	if scheme, err = fournature.SchemeOf(cmp.Or(c.Scheme, fournature.Transfer)); errors.Is(err, fournature.ErrScheme) {
		var b []byte
		if b, err = os.ReadFile(c.Scheme); err == nil {
			scheme, err = fournature.ParseScheme(b)
		}
	}
	if err != nil {
		return scheme, options, fmt.Errorf("scheme %s: %w", c.Scheme, err)
	}
	if c.MetadataScheme != "" {
		b, err := os.ReadFile(c.MetadataScheme)
		if err == nil {
			options.Metadata, err = fournature.ParseMetadataScheme(b)
		}
		if err != nil {
			return scheme, options, fmt.Errorf("metadata scheme %s: %w", c.MetadataScheme, err)
		}
	}
	if c.SignatureRoots != "" {
		b, err := os.ReadFile(c.SignatureRoots)
		if err != nil {
			return scheme, options, fmt.Errorf("signature roots: %w", err)
		}
		if options.Roots = smx509.NewCertPool(); !options.Roots.AppendCertsFromPEM(b) {
			return scheme, options, fmt.Errorf("signature roots %s: %w", c.SignatureRoots, errNoRoots)
		}
	}
	if c.Clamd != "" {
		daemon, err := clamd.New(c.Clamd)
		if err != nil {
			return scheme, options, err
		}
		options.Scanner = daemon
	}
	return scheme, options, nil
}

// columnsOf reads what the columns of a unit's catalogues stand for; nil if nothing is saved for it.
func columnsOf(c config.Inspection, registrant string) (map[string]string, error) {
	for _, u := range c.Units {
		if u.Registrant != registrant || u.Columns == "" {
			continue
		}
		b, err := os.ReadFile(u.Columns)
		if err != nil {
			return nil, fmt.Errorf("columns of %s: %w", registrant, err)
		}
		columns, line, ok := delivery.ParseColumns(b)
		if !ok {
			return nil, fmt.Errorf("columns %s: line %d is not COLUMN=ELEMENT", u.Columns, line)
		}
		return columns, nil
	}
	return nil, nil
}

// checkInspection reads all that is set up, also for single units.
func checkInspection(c config.Inspection) error {
	_, _, err := InspectionOf(c)
	for _, u := range c.Units {
		if err == nil {
			_, _, err = InspectionOf(c.For(u.Registrant))
		}
		if err == nil {
			_, err = columnsOf(c, u.Registrant)
		}
	}
	return err
}

// confirmations are what an officer can say about an item.
var confirmations = map[string]fournature.Result{"pass": fournature.Pass, "fail": fournature.Fail}

// Confirm takes an officer's word for an item that waits for a person. It becomes part of the report, and so of what the certificate names.
func (d *desk) Confirm(id digest.Digest, item, result string, officer identity.Subject, reason string) error {
	verdict, ok := confirmations[result]
	if !ok {
		return fmt.Errorf("result %q: want pass or fail: %w", result, rpc.ErrInvalid)
	}
	d.confirming.Lock()
	defer d.confirming.Unlock()
	state, err := d.quarantine.Load(id)
	if err != nil {
		return err
	}
	if err := mayConfirm(&state, officer); err != nil {
		return err
	}
	old, err := d.quarantine.Report(id)
	if err != nil {
		return err
	}
	if digest.Of(old) != state.Report {
		return errors.Join(fmt.Errorf("%w: %w", rpc.ErrState, errReport), d.reinspect(id))
	}
	report, err := fournature.ParseReport(old)
	if err != nil {
		return err
	}
	word := fournature.Confirmation{Result: verdict, Officer: officer.String(), Role: rolesOf(officer), Reason: reason, At: time.Now().UTC()}
	if err := report.Confirm(item, word); err != nil {
		return fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	text, err := report.Encode()
	if err != nil {
		return err
	}
	// A crash between the two leaves a report that the state does not name, which the next word or the registration finds.
	sum, err := d.quarantine.PutReport(id, text)
	if err != nil {
		return err
	}
	err = d.setState(id, func(s *intake.State) error {
		if s.Report != state.Report {
			return fmt.Errorf("it was inspected anew meanwhile: %w", rpc.ErrState)
		}
		s.Report, s.Inspection = sum, string(report.Overall)
		return mayConfirm(s, officer)
	})
	if err != nil {
		_, undo := d.quarantine.PutReport(id, old)
		return errors.Join(err, undo)
	}
	return nil
}

// reinspect has a submission inspected and decided on anew, for its report is not the one that its state names.
func (d *desk) reinspect(id digest.Digest) error {
	err := d.setState(id, func(s *intake.State) error {
		next, err := life.Next(s.Phase, life.Reinspect, nil)
		if err != nil {
			return err
		}
		s.OfficerOnly = s.OfficerOnly || s.Phase == intake.Inspected // whose word was lost, or was about to come
		s.Phase, s.Report, s.Inspection, s.DecidedBy = next, digest.Digest{}, "", ""
		return nil
	})
	if err == nil {
		d.noteError(id, errReport)
	}
	return err
}

func rolesOf(s identity.Subject) string {
	var names []string
	for _, r := range s.Roles {
		names = append(names, string(r))
	}
	return strings.Join(names, " ")
}

func mayConfirm(s *intake.State, officer identity.Subject) error {
	if s.Phase != intake.Inspected {
		return fmt.Errorf("it is %s, items are confirmed once it is inspected and before it is decided on: %w", s.Phase, rpc.ErrState)
	}
	if registrantOf(officer) == s.Registrant {
		return fmt.Errorf("nobody confirms what he handed in himself: %w", rpc.ErrDenied)
	}
	return nil
}
