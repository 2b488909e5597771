package filelist

import (
	"context"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/host/job"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/text/typed"
)

// CodeKey is what the catalogue finds an archival code (档号) by, as it finds a file by its digest.
func CodeKey(code string) digest.Digest { return digest.Of([]byte("dengbei/archival-code/v1 " + code)) }

// maxWithCode bounds the records that are looked at for one code: units that number their records from 1 have the same codes.
const maxWithCode = 1 << 16

// CodesTime is how long the codes of one delivery are looked up, or gathered again.
const CodesTime = 5 * time.Minute

// keysOf returns those of a code as it is written, and in upper case.
func keysOf(code string) []digest.Digest {
	return slices.Compact([]digest.Digest{CodeKey(typed.Code(code)), CodeKey(typed.CodeKey(code))})
}

// Assignment looks up the codes of one acceptance or correction.
type Assignment struct {
	f     *Lists
	codes *Codes
}

// Assign calls decide, which looks codes up and stores its decision. From its first look-up on, no other assigns a code.
func (f *Lists) Assign(decide func(*Assignment) error) error {
	a := &Assignment{f: f}
	defer func() {
		if a.codes != nil {
			f.assigning.Unlock()
		}
	}()
	return decide(a)
}

// Holder is [Codes.Holder].
func (a *Assignment) Holder(ctx context.Context, claim Claim, code string) (Holder, error) {
	if a.codes == nil {
		a.f.assigning.Lock()
		codes, err := a.f.Codes(ctx)
		if err != nil {
			a.f.assigning.Unlock()
			return Holder{}, err
		}
		a.codes = codes
	}
	return a.codes.Holder(ctx, claim, code)
}

// Incomplete is [Codes.Incomplete].
func (a *Assignment) Incomplete() bool { return a.codes != nil && a.codes.Incomplete }

// Registered returns what looks up archival codes for the inspection of a submission.
func (f *Lists) Registered(ctx context.Context, sub *intake.Submission) func(record int, code string) (string, error) {
	var codes *Codes
	var behind bool
	return func(record int, code string) (_ string, err error) {
		if codes == nil {
			if behind, err = f.IsBehind(ctx, sub.Registrant); err != nil {
				return "", err
			}
			if codes, err = f.Codes(ctx); err != nil {
				return "", err
			}
		}

		switch h, err := codes.Holder(ctx, ClaimOf(sub, record), code); {
		case err != nil:
			return "", err
		case h.Record != "" && !h.asRegistered:
			return h.Record, fournature.ErrCodeInUse
		case behind || codes.Incomplete && h.Record == "":
			return h.Record, fournature.ErrUnread
		default:
			return h.Record, nil
		}
	}
}

// IsBehind reports whether a registrant has records whose lists should have been entered long ago: they cannot be read, or the catalogue is being filled
// anew.
func (f *Lists) IsBehind(ctx context.Context, registrant string) (bool, error) {
	longAgo := time.Now().Add(-ListPause).UnixMilli()
	watermark, err := f.catalogue.Watermark(ctx)
	if err != nil {
		return false, err
	}
	next, err := f.ledger.State().Records(watermark, 1)
	if err != nil || len(next) > 0 && next[0].GetRegisteredAtMillis() < longAgo {
		return err == nil, err
	}
	oldest, err := f.catalogue.OldestUnlisted(ctx, registrant)
	return oldest != 0 && oldest < longAgo, err
}

// ErrCodesIncomplete is for what has to wait while [Codes.Incomplete] is set.
var ErrCodesIncomplete = message.New("submission.codes_incomplete").Wrap(registry.ErrRebuilding)

// AwaitCodes waits a while until all codes can be looked up, as far as they can be read.
func (f *Lists) AwaitCodes(ctx context.Context) error {
	for until := time.Now().Add(codesWait); time.Now().Before(until); job.Sleep(ctx, 100*time.Millisecond) {
		if codes, err := f.Codes(ctx); err != nil || !codes.Incomplete {
			return err
		}
	}
	return message.New("submission.import_codes").Wrap(registry.ErrRebuilding)
}
