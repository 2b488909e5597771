package recipient

import (
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/node/nodepb"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// ItemWriter keeps the items that [ReceiveItems] takes from a node.
type ItemWriter interface {
	// Start comes first, once the node has registered the download.
	Start(*nodepb.ItemsStart) error
	// Item comes before the item's files.
	Item(*nodepb.ItemStart) error
	// File reads a file to its end. name is slash separated, without the folders that all files of the item share. Reading fails
	// before the last bytes if the content does not have the file's digests.
	File(name string, f *nodepb.ItemFile, content io.Reader) error
}

// ReceiveItems gives w what a node sends, and returns nil only if every file that was announced came whole.
func ReceiveItems(stream nodepb.Items_GetClient, w ItemWriter) error {
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	if err := w.Start(first.GetStart()); err != nil {
		return err
	}
	var files uint64
	for {
		m, err := stream.Recv()
		if errors.Is(err, io.EOF) && files == first.GetStart().GetFiles() {
			return nil
		}
		if err != nil {
			return cutShort(err)
		}
		if err := receiveItem(stream, m.GetItem(), w); err != nil {
			return err
		}
		files += uint64(len(m.GetItem().GetItem().GetFiles()))
	}
}

func receiveItem(stream nodepb.Items_GetClient, start *nodepb.ItemStart, w ItemWriter) error {
	if _, err := item.ParseID(start.GetItem().GetId()); err != nil {
		return fmt.Errorf("%w: %w", ErrNode, err)
	}
	if err := w.Item(start); err != nil {
		return err
	}
	files := start.GetItem().GetFiles()
	shared := sharedFolder(files)
	for _, f := range files {
		m, err := stream.Recv()
		if err != nil {
			return cutShort(err)
		}
		name := strings.TrimPrefix(f.GetPath(), shared)
		if m.GetFile().GetPath() != f.GetPath() || intake.CheckPath(name) != nil {
			return fmt.Errorf("%w: file %.200q", ErrNode, f.GetPath())
		}
		content := &itemContent{stream: stream, file: f, left: f.GetSizeBytes(), pair: digest.NewPair()}
		if err := w.File(name, f, content); err != nil {
			return err
		}
	}
	return nil
}

func cutShort(err error) error {
	if errors.Is(err, io.EOF) {
		return fmt.Errorf("%w: the end before the last file", ErrNode)
	}
	return err
}

// sharedFolder returns the longest folder that holds all files, with its final slash.
func sharedFolder(files []*nodepb.ItemFile) string {
	if len(files) == 0 {
		return ""
	}
	shared, _ := path.Split(files[0].GetPath())
	for _, f := range files {
		for !strings.HasPrefix(f.GetPath(), shared) {
			shared, _ = path.Split(strings.TrimSuffix(shared, "/"))
		}
	}
	return shared
}

// itemContent reads one file from the stream.
type itemContent struct {
	stream nodepb.Items_GetClient
	file   *nodepb.ItemFile
	left   uint64 // bytes that have not arrived
	pair   *digest.Pair
	piece  []byte // arrived, and not read
}

func (c *itemContent) Read(b []byte) (int, error) {
	if len(c.piece) == 0 {
		if c.left == 0 {
			return 0, io.EOF
		}
		if err := c.receive(); err != nil {
			return 0, err
		}
	}
	n := copy(b, c.piece)
	c.piece = c.piece[n:]
	return n, nil
}

func (c *itemContent) receive() error {
	m, err := c.stream.Recv()
	if err != nil {
		return cutShort(err)
	}
	data := m.GetData()
	if len(data) == 0 || uint64(len(data)) > c.left {
		return fmt.Errorf("%w: %d bytes of %.200q, of which %d are left", ErrNode, len(data), c.file.GetPath(), c.left)
	}
	_, _ = c.pair.Write(data) // hashing does not fail
	if c.left -= uint64(len(data)); c.left == 0 {
		if sha256, sm3 := c.pair.Sums(); sha256.Hex() != c.file.GetSha256() || sm3.Hex() != c.file.GetSm3() {
			return fmt.Errorf("%s: %w", c.file.GetPath(), ErrAgain)
		}
	}
	c.piece = data
	return nil
}
