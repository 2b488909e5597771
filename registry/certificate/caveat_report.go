package certificate

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/tlog"
)

// EvidenceReport is the name of the inspection report in a bundle.
const EvidenceReport = "inspection-report.json"

// CaveatsBeside returns what the dumps of a record may lack, by the inspection report that lies beside its certificate file as in a bundle.
// A report counts only if the certificate commits to it. Without one nothing is known, and it returns nil.
func CaveatsBeside(certificateFile string, v *Verified) []Caveat {
	want, disclosed := v.Value(tlog.FieldReport)
	submission, _ := v.Value(tlog.FieldSubmission)
	_, ordinal, _ := strings.Cut(submission, "/")
	record, err := strconv.Atoi(ordinal)
	if !disclosed || err != nil {
		return nil
	}

	name := filepath.Join(filepath.Dir(certificateFile), EvidenceReport)
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	f, err := os.Open(name)
	if err != nil {
		return nil
	}
	defer f.Close()

	sum := sha256.New()
	size, err := io.Copy(sum, f)
	if err != nil || hex.EncodeToString(sum.Sum(nil)) != want {
		return nil
	}
	return caveatsOf(findingsIn(io.NewSectionReader(f, 0, size)), record)
}

// reportFinding is as much of a finding in an inspection report as a caveat needs.
type reportFinding struct {
	Code   string            `json:"code"`
	Record int               `json:"record"`
	Path   string            `json:"path"`
	Params map[string]string `json:"params"`
}

// findingsIn reads a report up to the end of its items. The list of files behind them can be very long.
func findingsIn(report io.Reader) (all []reportFinding) {
	dec := json.NewDecoder(report)
	for _, err := dec.Token(); err == nil && dec.More(); err = dec.Decode(new(json.RawMessage)) {
		if member, _ := dec.Token(); member != "items" {
			continue
		}

		var items []struct {
			Findings []reportFinding `json:"findings"`
		}
		_ = dec.Decode(&items) // what was understood before an error still holds
		for _, item := range items {
			all = append(all, item.Findings...)
		}
		break
	}
	return all
}

func caveatsOf(findings []reportFinding, record int) (all []Caveat) {
	const maxNames = 3
	for _, f := range findings {
		if f.Record != record || !slices.Contains(CaveatCodes(), f.Code) {
			continue
		}

		at := slices.IndexFunc(all, func(c Caveat) bool { return c.Code == f.Code })
		if at < 0 {
			at, all = len(all), append(all, Caveat{Code: f.Code})
		}
		if all[at].Count++; all[at].Count <= maxNames {
			all[at].Names = append(all[at].Names, cmp.Or(f.Params["name"], path.Base(f.Path)))
		}
	}
	return all
}

// Completeness is what a verifier says of a proof that holds: the caveats that it knows of, or else that the proof does not show any.
func (t *Texts) Completeness(known []Caveat) string {
	return cmp.Or(t.Caveats(known), t.Text("caveat.unknown"))
}
