package inspection

import (
	"cmp"
	"errors"
	"fmt"
	"os"

	"github.com/emmansun/gmsm/smx509"

	"dengbei/node/config"
	"dengbei/node/internal/holdings/clamd"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/text/typed"
)

var errNoRoots = errors.New("no certificate in PEM is in it")

// Of reads what is set up for inspections: files, and where a scanner listens. The scheme may also be a link of DA/T 70, such as GD.
func Of(c config.Inspection) (scheme fournature.Scheme, options fournature.Options, err error) {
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
		if options.Roots = smx509.NewCertPool(); !options.Roots.AppendCertsFromPEM(typed.PEM(b)) {
			return scheme, options, fmt.Errorf("signature roots %s: %w", c.SignatureRoots, errNoRoots)
		}
	}
	if c.Clamd != "" {
		daemon, err := clamd.New(c.Clamd)
		if err != nil {
			return scheme, options, err
		}
		options.Scanner, options.ScanLimitBytes = daemon, c.ClamdMaxBytes
	}
	return scheme, options, nil
}

// OfUnit is [Of] for what a registrant submits.
func OfUnit(c config.Inspection, registrant string) (fournature.Scheme, fournature.Options, error) {
	scheme, options, err := Of(c.For(registrant))
	for _, u := range c.Units {
		if u.Registrant != registrant || u.CodeRule == "" {
			continue
		}
		if err == nil && options.Metadata == nil {
			options.Metadata, err = fournature.DefaultMetadataScheme()
		}
		if err == nil {
			options.Metadata, err = options.Metadata.WithCodeRule(u.CodeRule)
		}
	}
	return scheme, options, err
}

// Columns reads what the columns of a unit's catalogues stand for; nil if nothing is saved for it.
func Columns(c config.Inspection, registrant string) (map[string]string, error) {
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

// Check reads all that is set up, also for single units.
func Check(c config.Inspection) error {
	_, _, err := Of(c)
	for _, u := range c.Units {
		if err == nil {
			_, _, err = OfUnit(c, u.Registrant)
		}
		if err == nil {
			_, err = Columns(c, u.Registrant)
		}
	}
	return err
}

// errLink is returned for a scheme of another link than the one that it is set up for.
var errLink = errors.New("the scheme is for another link")

// OfKept reads what is set up for inspections of what is kept.
func OfKept(cfg config.Config) (fournature.Scheme, fournature.Options, error) {
	scheme, options, err := Of(config.Inspection{
		// What metadata a unit's records have to have now says nothing about those that were registered under other rules.
		Scheme: cmp.Or(cfg.Preservation.Scheme, fournature.Preservation), SignatureRoots: cfg.Inspection.SignatureRoots,
		Clamd: cfg.Inspection.Clamd, ClamdMaxBytes: cfg.Inspection.ClamdMaxBytes,
	})
	if err == nil && scheme.Link != fournature.Preservation {
		err = fmt.Errorf("scheme %s: link %s, want %s: %w", cfg.Preservation.Scheme, scheme.Link, fournature.Preservation, errLink)
	}
	return scheme, options, err
}
