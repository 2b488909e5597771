package record

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dengbei/chunkstore/digest"
	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/life"
)

// findView is the answer about one file.
type findView struct {
	File       string         `json:"file,omitempty"`
	Digest     string         `json:"digest"`
	Registered bool           `json:"registered"` // and in force, in at least one record
	Certain    bool           `json:"certain"`    // everything that the node answers for was looked through
	Records    []foundView    `json:"records"`
	More       bool           `json:"more,omitempty"` // more records than these hold the file
	Searched   []searchedView `json:"searched"`
}

type foundView struct {
	recordView
	FilePath    string `json:"file_path"` // in the record's bag
	Certificate string `json:"certificate,omitempty"`
	Manifest    string `json:"manifest,omitempty"`
	Item        string `json:"item,omitempty"` // of a file inside a ZIP or TAR file
	ItemProof   string `json:"item_proof,omitempty"`

	// If the file stands otherwise than its record:
	FileState string `json:"file_state,omitempty"` // in_force, destroyed or rescanned
	FileItem  string `json:"file_item,omitempty"`
	FileEnded string `json:"file_ended_at,omitempty"`
}

func foundOf(x *nodepb.FoundRecord) foundView {
	standing := x.GetStanding()
	return foundView{
		recordView: recordOf(x.GetRecord()), FilePath: x.GetPath(), Certificate: string(x.GetCertificate()), Manifest: string(x.GetManifest()),
		Item: x.GetItem(), ItemProof: string(x.GetItemProof()),
		FileState: standing.GetKind(), FileItem: standing.GetSubject(), FileEnded: term.Instant(standing.GetAtMillis()),
	}
}

// counts reports whether the file is in force in this record.
func (v foundView) counts() bool {
	if v.FileState == "" {
		return !ended(v.State)
	}
	return v.FileState == "in_force"
}

// fileNote words how a file stands otherwise than its record.
func (v foundView) fileNote() string {
	switch v.FileState {
	case "in_force":
		return fmt.Sprintf("its item %s stays in the holdings", v.FileItem)
	case "destroyed":
		return fmt.Sprintf("it was destroyed with item %s on %s", v.FileItem, v.FileEnded)
	case "rescanned":
		return fmt.Sprintf("a new scan of item %s has replaced it on %s", v.FileItem, v.FileEnded)
	}
	return fmt.Sprintf("item %s is %s", v.FileItem, v.FileState)
}

type searchedView struct {
	Centre  string `json:"centre"`
	Unread  uint64 `json:"unread,omitempty"`
	Failure string `json:"failure,omitempty"`
}

func recordFindCommand(a *cli.App) *cobra.Command {
	var digests []string
	var proof string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "find [FILE…] [--digest DIGEST]",
		Short: "ask whether files are registered, and in which records",
		Long: `Ask whether files are registered. They are read here, and only their digests are sent. A centre answers for its own records and
those of the centres below it; a registrant is told about its own. Names and copies of the file do not matter, every byte does.

With --proof DIR the certificate of each record found is written there, with the list of the record's files: its SHA-256 stands in
the certificate, and the file's digest in the list.

A record that was cancelled, superseded or destroyed is shown, and does not count. Nor does a file that was destroyed with its item, or
that a new scan has replaced. One whose item an amendment has left out still counts.

Exit status 0: all are registered; 1: one is not; 3: one was not found, and not everything could be looked through.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args)+len(digests) == 0 {
				return term.Usage(message.New("usage.find"))
			}
			asked := make([]findView, 0, len(args)+len(digests))
			for _, d := range digests {
				d = strings.ToLower(d)
				if _, err := digest.Parse(d); err != nil {
					return term.Usage(message.New("usage.digest", "value", fmt.Sprintf("%q", d)))
				}
				asked = append(asked, findView{Digest: d})
			}
			for _, file := range args {
				d, err := digestOfFile(cmd.Context(), file)
				if err != nil {
					return err
				}
				asked = append(asked, findView{File: file, Digest: d.String()})
			}
			return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
				for i := range asked {
					r, err := findFile(cmd.Context(), c, asked[i].Digest)
					if err != nil {
						return fmt.Errorf("find %s: %w", asked[i].name(), err)
					}
					asked[i].take(r)
					for _, x := range r.GetFound() {
						if x.GetProofNamesContainer() && (proof != "" || a.JSON) {
							a.WarnOfContainer(x.GetItem())
						}
					}
					if proof != "" {
						if err := asked[i].writeProof(proof); err != nil {
							return err
						}
					}
				}
				v := struct {
					Files []findView `json:"files"`
				}{asked}
				return errors.Join(a.Print(v, func(w io.Writer) {
					for _, f := range asked {
						f.text(w)
					}
				}), verdict(asked))
			})
		},
	})
	cmd.Flags().StringArrayVar(&digests, "digest", nil, "`DIGEST` of a file that is not here: SHA-256 in hex, or sm3:HEX; may be repeated")
	cmd.Flags().StringVar(&proof, "proof", "", "`DIR` for the certificates of the records found, and their lists of files")
	return cmd
}

func digestOfFile(ctx context.Context, name string) (digest.Digest, error) {
	f, err := os.Open(name)
	if err != nil {
		return digest.Digest{}, fmt.Errorf("read file: %w", err)
	}
	defer f.Close()
	h, buf := digest.SHA256.New(), make([]byte, 1<<20)
	for ctx.Err() == nil {
		n, err := f.Read(buf)
		h.Write(buf[:n])
		if errors.Is(err, io.EOF) {
			return digest.FromHash(digest.SHA256, h), nil
		}
		if err != nil {
			return digest.Digest{}, fmt.Errorf("read file: %w", err)
		}
	}
	return digest.Digest{}, ctx.Err()
}

// findFile asks, and asks again if the node wants the questions to come more slowly.
func findFile(ctx context.Context, c *rpc.Client, d string) (*nodepb.FindRecordsReply, error) {
	for {
		r, err := c.Records.Find(ctx, &nodepb.FindRecordsRequest{Digest: d})
		if !errors.Is(err, rpc.ErrTooOften) {
			return r, err
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(time.Second):
		}
	}
}

func (v *findView) name() string {
	if v.File != "" {
		return v.File
	}
	return v.Digest
}

func (v *findView) take(r *nodepb.FindRecordsReply) {
	v.Registered, v.Certain, v.More = false, true, r.GetMore()
	v.Records, v.Searched = []foundView{}, []searchedView{}
	for _, x := range r.GetFound() {
		found := foundOf(x)
		v.Records, v.Registered = append(v.Records, found), v.Registered || found.counts()
	}
	if v.More && !v.Registered { // one of those that are not shown may be in force
		v.Certain = false
	}
	for _, s := range r.GetSearched() {
		v.Searched = append(v.Searched, searchedView{s.GetCentre(), s.GetUnread(), s.GetFailure()})
		v.Certain = v.Certain && s.GetUnread() == 0 && s.GetFailure() == ""
	}
}

// ended reports whether a record in this state counts no more.
func ended(state string) bool {
	s := life.State(strings.ToUpper(state))
	return s == life.Cancelled || s == life.Superseded || s == life.Destroyed
}

// writeProof writes what proves that the file is registered, for each record.
func (v *findView) writeProof(dir string) error {
	manifest := "manifest-sha256.txt"
	if strings.HasPrefix(v.Digest, digest.SM3.String()+":") {
		manifest = "manifest-sm3.txt"
	}
	for _, r := range v.Records {
		if _, err := registry.ParseNumber(r.Number); err != nil { // it names a folder
			return fmt.Errorf("write proof: %w", err)
		}
		if err := os.MkdirAll(filepath.Join(dir, r.Number), 0o755); err != nil {
			return fmt.Errorf("write proof: %w", err)
		}
		for name, text := range map[string]string{"certificate.txt": r.Certificate, manifest: r.Manifest, "file" + certificate.ItemProofExtension: r.ItemProof} {
			if text == "" {
				continue
			}
			if err := cli.WriteFileDurable(filepath.Join(dir, r.Number, name), []byte(text), 0o644, true); err != nil {
				return err
			}
		}
	}
	return nil
}

func (v *findView) text(w io.Writer) {
	for _, r := range v.Records {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", term.Safe(v.name()), r.State, cli.MarkNumber(r.Number, r.Provisional), r.Registered, term.Safe(rpc.MarkTitle(r.Title, r.Differs)))
		if r.FileState != "" {
			fmt.Fprintf(w, "\tbut\t%s\n", term.Safe(r.fileNote()))
		}
	}
	if v.More {
		fmt.Fprintf(w, "%s\tand more\tin records that are not shown\n", term.Safe(v.name()))
	}
	if len(v.Records) > 0 {
		return
	}
	var codes []string
	for _, s := range v.Searched {
		codes = append(codes, s.Centre)
	}
	fmt.Fprintf(w, "%s\tnot found\tin the records of %s\n", term.Safe(v.name()), strings.Join(codes, ", "))
	for _, s := range v.Searched {
		if s.Unread > 0 {
			fmt.Fprintf(w, "\tnot looked through\t%d records of centre %s, whose files it does not know now\n", s.Unread, s.Centre)
		}
		if s.Failure != "" {
			fmt.Fprintf(w, "\tnot looked through\tcentre %s: %s\n", s.Centre, term.Safe(s.Failure))
		}
	}
}

// verdict gives the exit status: a file that was not found is not registered only if everything was looked through.
func verdict(asked []findView) error {
	missing := 0
	for _, v := range asked {
		if v.Registered {
			continue
		}
		if !v.Certain {
			return fmt.Errorf("%s was not found in a record that is in force, and not everything could be looked through: ask again later", v.name())
		}
		missing++
	}
	if missing > 0 {
		return term.Falsef("%d of %d files are not registered here", missing, len(asked))
	}
	return nil
}
