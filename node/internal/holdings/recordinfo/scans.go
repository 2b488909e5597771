package recordinfo

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// scanBatch begins the batch of a submission of new scans. The number of their items' record follows.
const scanBatch = "dengbei/scan/"

// Elements of such a submission's record.
const (
	scannedElement = "原件序号"
	scannerElement = "扫描件提交人"
	followsElement = "此前扫描位置" // see [MarkFollowing]
)

// MarkScans makes a submission of one record that of an officer's new scans, for some items of another record.
func MarkScans(sub *intake.Submission, number string, ordinals []int, by identity.Subject) {
	var texts []string
	for _, ordinal := range ordinals {
		texts = append(texts, strconv.Itoa(ordinal))
	}

	sub.Batch = scanBatch + number
	sub.Records[0].Metadata = append(sub.Records[0].Metadata,
		intake.Element{Name: scannedElement, Value: strings.Join(texts, "、")}, intake.Element{Name: scannerElement, Value: call.AccountOf(by)})
}

// ErrOvertaken is returned for scans that were made for the files which their items had, if one of these has got or lost a scan since.
var ErrOvertaken = errors.New("the scans of an item have changed after its files were compared")

// MarkFollowing notes when some items of a record last got or lost a scan. [NotOvertaken] refuses the submission once that happens again.
func MarkFollowing(state *registry.State, sub *intake.Submission, rec *registrypb.Record, ordinals []int) error {
	seq, err := lastScanChange(state, rec, func(n uint32) bool { return slices.Contains(ordinals, int(n)) })
	sub.Records[0].Metadata = append(sub.Records[0].Metadata, intake.Element{Name: followsElement, Value: strconv.FormatUint(seq, 10)})
	return err
}

// Follows returns the position in the log that [MarkFollowing] has noted, or "".
func Follows(sub *intake.Submission) string {
	if !IsScan(sub.Batch) {
		return ""
	}
	metadata := sub.Records[0].Metadata
	if at := slices.IndexFunc(metadata, func(e intake.Element) bool { return e.Name == followsElement }); at >= 0 {
		return metadata[at].Value
	}
	return ""
}

// NotOvertaken returns [ErrOvertaken] if a submission would replace a scan that nobody has compared with it, or bring back the pages of one
// that has ended.
func NotOvertaken(state *registry.State, sub *intake.Submission) error {
	if Follows(sub) == "" {
		return nil
	}
	x, err := ScanOf(state, sub)
	if err != nil {
		return err
	}
	rec, err := state.RecordBySeq(x.GetSeq())
	if err != nil {
		return err
	}

	seq, err := lastScanChange(state, rec, func(n uint32) bool { return slices.Contains(x.GetOrdinals(), n) })
	if err == nil && strconv.FormatUint(seq, 10) != Follows(sub) {
		return ErrOvertaken
	}
	return err
}

// lastScanChange returns the position of the last entry that has registered or ended a scan of some items, or given one a later version;
// 0 if there is none.
func lastScanChange(state *registry.State, rec *registrypb.Record, isAmong func(ordinal uint32) bool) (seq uint64, _ error) {
	lineage := state.Lineage()
	for _, scans := range lineage.Scans(rec) {
		if slices.ContainsFunc(scans.Items, func(ordinal int) bool { return isAmong(uint32(ordinal)) }) {
			seq = max(seq, scans.Record.GetSeq(), scans.Record.GetEnded().GetSeq())
		}
	}

	for _, link := range rec.GetContinuedBy() {
		for i := range link.GetCount() {
			if isAmong(link.GetFirst() + i) {
				seq = max(seq, link.GetOther())
			}
		}
	}
	return seq, lineage.Err()
}

// IsScan reports whether a batch is that of new scans.
func IsScan(batch string) bool { return strings.HasPrefix(batch, scanBatch) }

// ScanOf returns what [MarkScans] has noted as the registry keeps it, or nil for any other submission. Scans follow their items out of a
// blocked record.
func ScanOf(state *registry.State, sub *intake.Submission) (*registrypb.ScanOf, error) {
	number, ok := strings.CutPrefix(sub.Batch, scanBatch)
	at := slices.IndexFunc(sub.Records[0].Metadata, func(e intake.Element) bool { return e.Name == scannedElement })
	if !ok || at < 0 {
		return nil, nil
	}
	original, err := state.RecordByNumber(number)
	if err != nil {
		return nil, err
	}

	x := &registrypb.ScanOf{Seq: original.GetSeq()}
	for text := range strings.SplitSeq(sub.Records[0].Metadata[at].Value, "、") {
		ordinal, err := strconv.ParseUint(text, 10, 31)
		if err != nil {
			return nil, err
		}
		x.Ordinals = append(x.Ordinals, uint32(ordinal))
	}
	return sparedScans(state, original, x)
}

// sparedScans returns where a block has left the items of some scans, even if they are blocked there. The scans stay with the
// first record unless all these items are in one other record, in the same order.
func sparedScans(state *registry.State, original *registrypb.Record, x *registrypb.ScanOf) (*registrypb.ScanOf, error) {
	moved := &registrypb.ScanOf{}
	for i, ordinal := range x.GetOrdinals() {
		v, err := state.Moved(registry.Version{Record: original, Ordinal: int(ordinal)})
		if err != nil {
			return nil, err
		}
		if v.Record.GetSeq() == original.GetSeq() || i > 0 && v.Record.GetSeq() != moved.GetSeq() {
			return x, nil
		}
		moved.Seq, moved.Ordinals = v.Record.GetSeq(), append(moved.Ordinals, uint32(v.Ordinal))
	}

	if !slices.IsSorted(moved.GetOrdinals()) {
		return x, nil
	}
	return moved, nil
}

// NotOwnScan refuses the officer who has submitted new scans: their acceptance is the word of the second.
func NotOwnScan(sub *intake.Submission, officer identity.Subject) error {
	if IsScan(sub.Batch) && slices.Contains(sub.Records[0].Metadata, intake.Element{Name: scannerElement, Value: call.AccountOf(officer)}) {
		return message.New("scan.alone").Wrap(rpc.ErrState)
	}
	return nil
}

// EndedScans returns by ordinal the newest notice that has ended a new scan of an item. The files that this scan had replaced are in use
// again, and they may be another person's. A purge leaves no word of whether it had replaced any.
func EndedScans(state *registry.State, rec *registrypb.Record) (map[int]*registrypb.Notice, error) {
	lineage, newest := state.Lineage(), map[int]*registrypb.Notice{}
	for _, scans := range lineage.Scans(rec) {
		for i, ordinal := range scans.Items {
			hasMoved := len(lineage.Later(registry.Version{Record: scans.Record, Ordinal: i + 1})) > 0 // into a remainder
			if n := scans.Record.GetEnded(); ordinal != 0 && !scans.Counts(i+1) && !hasMoved && n.GetSeq() > newest[ordinal].GetSeq() {
				newest[ordinal] = n
			}
		}
	}
	return newest, lineage.Err()
}
