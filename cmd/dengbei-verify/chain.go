package main

import (
	"errors"
	"flag"
	"slices"

	"dengbei/registry/certificate"
)

// caOptions are the flags about a CA's certificate for the authority, and what their files hold.
type caOptions struct {
	rootsFile, chainFile string
	crlFiles             []string

	trust certificate.Trust
	chain certificate.X509
}

func (o *caOptions) register(fs *flag.FlagSet) {
	fs.StringVar(&o.rootsFile, "ca-roots", "", "")
	fs.StringVar(&o.chainFile, "chain", "", "")
	fs.Func("crl", "", func(path string) error {
		o.crlFiles = append(o.crlFiles, path)
		return nil
	})
}

// load returns the file that it could not read with the error.
func (o *caOptions) load() (file string, err error) {
	if o.trust.Roots, err = parseFile(o.rootsFile, certificate.MaxX509Size, certificate.ParseX509); err != nil {
		return o.rootsFile, err
	}
	for _, file := range o.crlFiles {
		lists, err := parseFile(file, certificate.MaxCRLSize, certificate.ParseCRLs)
		if err != nil {
			return file, err
		}
		o.trust.CRLs = append(o.trust.CRLs, lists...)
	}
	o.chain, err = parseFile(o.chainFile, certificate.MaxX509Size, certificate.ParseX509)
	return o.chainFile, err
}

func parseFile[T any](path string, limit int64, parse func([]byte) (T, error)) (none T, _ error) {
	if path == "" {
		return none, nil
	}
	content, err := readBounded(path, limit)
	if err != nil {
		return none, err
	}
	return parse(content)
}

// check adds to an outcome what the CA says, if that is asked for.
func (o *caOptions) check(out outcome) outcome {
	switch {
	case o.rootsFile == "" || out.err != nil:
	case out.verified == nil:
		out.err = errors.New("--ca-roots is for certificates and proofs of items")
	default:
		attached, _ := certificate.ParseX509(out.attachedChain) // one that cannot be read is absent
		out.certified, out.err = out.verified.CheckChain(slices.Concat(o.chain, attached), o.trust)
	}
	return out
}
