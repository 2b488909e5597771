package consensus

import (
	"encoding/json"
	"errors"
	"hash/crc64"
	"io"

	"github.com/hashicorp/raft"
)

// offerProtocol marks an AppendEntries call that carries an offer. So offers use Raft's connections, which only voters may open.
const offerProtocol raft.ProtocolVersion = 1000

// offer is one step in the transfer of a snapshot. The answer has the member's Term, in LastLog how many bytes it has, and Success once the
// snapshot is installed.
type offer struct {
	Request raft.InstallSnapshotRequest
	CRC     uint64 // of the content, as in meta.json
	Urgent  bool   // the receiver votes or recovers: no bandwidth calendar applies
	Offset  int64  // of piece

	piece []byte // empty to ask where to go on
}

func (o *offer) encode() (*raft.AppendEntriesRequest, error) {
	head, err := json.Marshal(o)
	return &raft.AppendEntriesRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: offerProtocol},
		Entries:   []*raft.Log{{Type: raft.LogNoop, Data: head}, {Type: raft.LogNoop, Data: o.piece}},
	}, err
}

// maxSnapshotBytes keeps sums of sizes from overflowing.
const maxSnapshotBytes = 1 << 60

func decodeOffer(entries []*raft.Log) (*offer, error) {
	if len(entries) != 2 || entries[0] == nil || entries[1] == nil {
		return nil, errors.New("malformed offer of a snapshot")
	}
	o := &offer{piece: entries[1].Data}
	if err := json.Unmarshal(entries[0].Data, o); err != nil {
		return nil, err
	}
	if size := o.Request.Size; size < 0 || size > maxSnapshotBytes || o.Offset < 0 || o.Offset > size-int64(len(o.piece)) {
		return nil, errors.New("the piece lies outside its snapshot")
	}
	return o, nil
}

var errChecksum = errors.New("the snapshot fails its checksum")

// verify reads the whole snapshot, unless interrupt returns an error.
func (o *offer) verify(content io.ReaderAt, interrupt func() error) error {
	sum := crc64.New(crc64.MakeTable(crc64.ECMA))
	if _, err := io.Copy(sum, checkedReader{io.NewSectionReader(content, 0, o.Request.Size), interrupt}); err != nil {
		return err
	}
	if sum.Sum64() != o.CRC {
		return errChecksum
	}
	return nil
}

// checkedReader ends with the first error of check.
type checkedReader struct {
	io.Reader
	check func() error
}

func (r checkedReader) Read(p []byte) (int, error) {
	if err := r.check(); err != nil {
		return 0, err
	}
	return r.Reader.Read(p)
}
