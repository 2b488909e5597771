package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/durable"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/replication/carrier"
	"dengbei/replication/manifest"
)

func carrierCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "carrier",
		Short: "copies on discs, tapes and drives that lie in a cupboard (载体)",
		Long: `Write what this centre has backed up to media, read them again after years, and know what lies where. A carrier is a directory that
"sha256sum" checks and stock restic reads, together with the other carriers of its repository.`,
	}
	cmd.AddCommand(carrierWriteCommand(a), carrierCheckCommand(a), carrierListCommand(a), carrierGiveUpCommand(a),
		carrierRecoverCommand(a), carrierJoinCommand(a), carrierRestoreCommand(a), carrierSetCommand(a), carrierSeedCommand(a),
		carrierDestroyCommand(a))
	return cmd
}

type carrierView struct {
	Number     string   `json:"number"`
	State      string   `json:"state"` // sound, unread, damaged or given-up
	Medium     string   `json:"medium"`
	Set        string   `json:"set"`
	Repository string   `json:"repository"`
	Files      uint64   `json:"files"`
	Bytes      uint64   `json:"bytes"`
	Written    string   `json:"written_at"`
	Read       string   `json:"read_at,omitempty"`
	Place      string   `json:"place,omitempty"`
	Faults     []string `json:"faults,omitempty"`
	GivenUp    string   `json:"given_up,omitempty"`
	Outdated   bool     `json:"outdated,omitempty"`  // it has destroyed content
	Uncertain  bool     `json:"uncertain,omitempty"` // it only may have that
	Image      string   `json:"image,omitempty"`
	Left       uint64   `json:"left_bytes,omitempty"` // for the next carrier, after a writing
}

func carrierOf(c *nodepb.Carrier) (carrierView, error) {
	d, err := carrier.Parse(c.GetDescription())
	v := carrierView{
		Number: d.Number, State: "sound", Medium: string(d.Medium), Set: d.Set, Repository: d.Repository, Files: d.Files, Bytes: max(uint64(d.SizeBytes), c.GetSizeBytes()),
		Written: term.Instant(d.Written.UnixMilli()), Read: term.Instant(c.GetReadAtMillis()), Place: c.GetPlace(), Faults: c.GetFaults(), GivenUp: c.GetGivenUp(),
		Outdated: c.GetOutdated(), Uncertain: c.GetUncertain(), Image: c.GetImage(),
	}
	switch {
	case v.GivenUp != "":
		v.State = "given-up"
	case len(v.Faults) > 0:
		v.State = "damaged"
	case c.GetReadAtMillis() == 0:
		v.State = "unread"
	}
	return v, err
}

func (v carrierView) text(w io.Writer) {
	fmt.Fprintf(w, "carrier %s is %s: %d files, %s of repository %s, set %s\n", v.Number, v.State, v.Files, term.ByteCount(v.Bytes), v.Repository, v.Set)
	for _, f := range v.Faults {
		fmt.Fprintln(w, term.Safe(f))
	}
	if len(v.Faults) > 0 {
		fmt.Fprintln(w, `"dengbei carrier write" writes what it had to a new one; then give this one up`)
	}
	if v.Left > 0 {
		fmt.Fprintf(w, "about %s are left for the next carrier\n", term.ByteCount(v.Left))
	}
}

func carrierWriteCommand(a *cli.App) *cobra.Command {
	w := carrierWriteOptions{medium: string(carrier.Drive), set: "sealed"}
	var gigabytes float64
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "write DIR",
		Short: "write what is on no carrier yet to a new one",
		Long: `Write what no carrier of the set has yet to the new directory DIR, as much as there is room for, read it back, and register it. The
directory's name is the carrier's number, which is written on its label: /media/usb/K-2026-001. What does not fit goes to the next one.

For a disc, write to a directory on this machine with --unread and its capacity in --gb, burn it, and run "dengbei carrier check" with the
disc: only then does it count. Sets (套) are independent of each other, and each has everything: one sealed, one elsewhere, one for use.

A directory on this machine's own disk is not offline. It stays unread, and does not count until it is copied to a medium and checked there.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			dir, err := filepath.Abs(args[0])
			if err != nil {
				return err
			}
			if !slices.Contains(carrier.Media(), carrier.Medium(w.medium)) {
				return term.Usage(message.New("usage.want_one", "flag", fmt.Sprintf("medium %q", w.medium), "choices", fmt.Sprint(carrier.Media())))
			}
			if w.room = uint64(gigabytes * 1e9); cmd.Flags().Changed("gb") {
				if !(gigabytes > 0 && gigabytes < 1e6) { // nor what is no number
					return term.Usagef("--gb %g: give the capacity of the carrier in GB, such as 25", gigabytes)
				}
			} else {
				if w.room, err = carrier.Room(filepath.Dir(dir)); errors.Is(err, errors.ErrUnsupported) {
					return term.Usagef("give --gb: this system does not tell how much room there is")
				} else if err != nil {
					return err
				}
			}
			return a.WithNode(cmd.Context(), cli.AsOperator, func(c *rpc.Client) error { return writeCarrier(cmd.Context(), a, c, dir, w) })
		},
	})
	f := cmd.Flags()
	f.StringVar(&w.medium, "medium", w.medium, "`KIND`: optical, tape or drive")
	f.StringVar(&w.set, "set", w.set, "`NAME` of the set that it belongs to")
	f.StringVar(&w.repository, "repository", "", "`ID` of the repository (default: the first with something to write)")
	f.StringVar(&w.place, "place", "", "`WHERE` it will lie, such as 3号库房5柜")
	f.Float64Var(&gigabytes, "gb", 0, "how many `GB` (10⁹ bytes) it takes (default: what is free there)")
	f.BoolVar(&w.unread, "unread", false, "do not read it back now: it is burnt to a disc first")
	f.BoolVar(&w.ownDisk, "own-disk", false, ownDiskUsage)
	return cmd
}

type carrierWriteOptions struct {
	medium, set, repository, place string
	room                           uint64
	unread, ownDisk                bool
}

func writeCarrier(ctx context.Context, a *cli.App, c *rpc.Client, dir string, w carrierWriteOptions) error {
	var written carrier.Carrier
	var left uint64
	err := cli.NewDirectory(dir, func(partial string) (err error) {
		written, left, err = loadCarrier(ctx, a, c, filepath.Base(dir), partial, w)
		if err != nil {
			return err
		}
		return filepath.WalkDir(partial, func(path string, e fs.DirEntry, err error) error {
			if err != nil || !e.IsDir() {
				return err
			}
			return durable.SyncExportDir(path)
		})
	})
	if err != nil {
		return fmt.Errorf("write carrier %s: %w", filepath.Base(dir), err)
	}
	description, err := written.Encode()
	if err != nil {
		return err
	}
	req := &nodepb.ReportCarrierRequest{Description: description, Place: w.place}
	if w.unread {
		return reportCarrier(ctx, a, c, req, dir, left)
	}
	// To read it may take hours, in which others are written.
	if _, err := c.Carriers.Report(ctx, req); err != nil {
		return fmt.Errorf("the carrier in %s is written, and that could not be registered: run \"dengbei carrier check\" with it: %w", dir, err)
	}
	return checkCarrier(ctx, a, c, dir, w.place, w.ownDisk, left)
}

// loadCarrier fills a directory with what the node sends, and returns how much was left over.
func loadCarrier(ctx context.Context, a *cli.App, c *rpc.Client, number, dir string, w carrierWriteOptions) (written carrier.Carrier, left uint64, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.Carriers.Load(ctx, &nodepb.LoadRequest{Set: w.set, Repository: w.repository, SizeBytes: w.room, Number: number, WithProofs: true})
	if err != nil {
		return written, 0, err
	}
	first, err := stream.Recv()
	if err != nil {
		return written, 0, err
	}
	start := first.GetStart()
	out, err := carrier.NewWriter(dir, carrier.Carrier{
		Number: number, Centre: start.GetCentre(), Medium: carrier.Medium(w.medium), Set: w.set, Repository: start.GetRepository(), Written: time.Now(),
	})
	if err != nil {
		return written, 0, term.Usagef("%v", err)
	}
	if out.Extras, err = carrierExtras(ctx, c); err != nil {
		return written, 0, err
	}
	if len(out.Extras.Escrow) == 0 {
		a.Note("warning: %v", message.New("offline.no_escrow"))
	}
	p := a.NewProgress("writing", int64(start.GetSizeBytes()), true)
	defer p.End()
	for {
		m, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			err = errors.New("the node ended without saying that the carrier is complete: try again")
		}
		if err != nil {
			return written, 0, err
		}
		if end := m.GetEnd(); end != nil {
			mark := func(m *nodepb.Mark) carrier.Mark { return carrier.Mark{Manifest: m.GetManifest(), Files: m.GetFiles()} }
			written, err = out.Finish(mark(end.GetFrom()), mark(end.GetTo()))
			return written, end.GetLeftBytes(), err
		}
		f := m.GetFile()
		sum, err := digest.FromBytes(digest.SHA256, f.GetSha256())
		if err != nil {
			return written, 0, fmt.Errorf("the node sent a part this build does not know: upgrade this program: %w", err)
		}
		content := &loadedContent{stream: stream, left: f.GetSizeBytes()}
		if f.GetProof() {
			if err := out.AddProof(f.GetName(), content); err != nil {
				return written, 0, err
			}
			continue
		}
		if err := out.Add(manifest.File{Name: f.GetName(), SizeBytes: int64(f.GetSizeBytes()), SHA256: sum}, content); err != nil {
			return written, 0, err
		}
		p.Add(int64(f.GetSizeBytes()))
	}
}

// carrierExtras is what a carrier says of the others, so that it is of use when nothing else is left.
func carrierExtras(ctx context.Context, c *rpc.Client) (x carrier.Extras, err error) {
	list, err := c.Carriers.List(ctx, &nodepb.ListCarriersRequest{})
	if err != nil {
		return x, fmt.Errorf("list carriers: %w", err)
	}
	for _, other := range list.GetCarriers() {
		if other.GetGivenUp() != "" {
			continue
		}
		d, err := carrier.Parse(other.GetDescription())
		if err != nil {
			return x, err
		}
		x.Others = append(x.Others, d)
	}
	e, err := c.Recovery.Escrowed(ctx, &nodepb.EscrowedRequest{})
	x.Escrow, x.Sheet = e.GetBundle(), chunkstore.Sheet()
	return x, err
}

// loadedContent is one file of the stream.
type loadedContent struct {
	stream nodepb.Carriers_LoadClient
	left   uint64
	piece  []byte
}

func (c *loadedContent) Read(b []byte) (int, error) {
	if c.left == 0 {
		return 0, io.EOF
	}
	if len(c.piece) == 0 {
		m, err := c.stream.Recv()
		if err != nil {
			return 0, err
		}
		c.piece = m.GetData()
		if n := uint64(len(c.piece)); n == 0 || n > c.left {
			return 0, fmt.Errorf("the node sent %d bytes where at most %d were left of a file", n, c.left)
		}
	}
	n := copy(b, c.piece)
	c.piece, c.left = c.piece[n:], c.left-uint64(n)
	return n, nil
}

func carrierCheckCommand(a *cli.App) *cobra.Command {
	var place string
	var ownDisk bool
	cmd := a.WithClient(cli.AsOperator, &cobra.Command{
		Use:   "check DIR",
		Short: "read every byte of a carrier and register what was found",
		Long: `Read every byte of the carrier in DIR, compare it with its list, and register the result. Which carriers are to be read says "dengbei
due": a sample of those that were written in one year, and all of them if one is damaged. The exit status is 1 if anything is damaged or missing.`,
		Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		return checkCarrier(ctx, a, c, args[0], place, ownDisk, 0)
	})
	cmd.Flags().StringVar(&place, "place", "", "`WHERE` it lies from now on (default: where it was)")
	cmd.Flags().BoolVar(&ownDisk, "own-disk", false, ownDiskUsage)
	return cmd
}

func checkCarrier(ctx context.Context, a *cli.App, c *rpc.Client, dir, place string, ownDisk bool, left uint64) error {
	p := a.NewProgress("reading", 0, true)
	r, err := carrier.Read(ctx, dir, func(n int) { p.Add(int64(n)) })
	p.End()
	if errors.Is(err, carrier.ErrInvalid) {
		return fmt.Errorf("%w; if this is a carrier that cannot be read any more, use \"dengbei carrier give-up\"", err)
	}
	if err != nil {
		return err
	}
	description, err := r.Carrier.Encode()
	if err != nil {
		return err
	}
	req := &nodepb.ReportCarrierRequest{Description: description, Place: place, Read: true, Faults: r.Faults}

	online, err := onOwnDisk(a, dir)
	if err != nil {
		return err
	}
	if online && !ownDisk && len(r.Faults) == 0 {
		req.Read = false
		a.Note("warning: %v", message.New("offline.own_disk_carrier"))
	}
	return reportCarrier(ctx, a, c, req, dir, left)
}

func reportCarrier(ctx context.Context, a *cli.App, c *rpc.Client, req *nodepb.ReportCarrierRequest, dir string, left uint64) error {
	x, err := c.Carriers.Report(ctx, req)
	if err != nil && dir != "" {
		found := "as it was written"
		if len(req.GetFaults()) > 0 {
			found = fmt.Sprintf("damaged (%s)", strings.Join(req.GetFaults(), "; "))
		}
		return fmt.Errorf("the carrier in %s is %s, and that could not be registered: run \"dengbei carrier check\" again: %w", dir, found, err)
	}
	if err != nil {
		return err
	}
	v, err := carrierOf(x)
	if err != nil {
		return err
	}
	v.Left = left
	if err := a.Print(v, v.text); err != nil || len(v.Faults) == 0 || !req.GetRead() {
		return err
	}
	return term.Falsef("carrier %s is damaged", v.Number)
}

func carrierGiveUpCommand(a *cli.App) *cobra.Command {
	var reason string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "give-up NUMBER",
		Short: "say that a carrier is lost or of no use any more",
		Long: `Say that a carrier is lost or of no use any more. What it had is written to the next one. If it turns up again, "dengbei carrier check" takes it back.
A disposal or purge lists it until "dengbei carrier destroy".`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if reason == "" {
				return term.Usagef("give --reason: it is kept with the carrier")
			}
			return a.WithNode(cmd.Context(), cli.AsOperator, func(c *rpc.Client) error {
				return reportCarrier(cmd.Context(), a, c, &nodepb.ReportCarrierRequest{Number: args[0], GivenUp: reason}, "", 0)
			})
		},
	})
	cmd.Flags().StringVar(&reason, "reason", "", "`WHY` (required)")
	return cmd
}

func carrierListCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsOperator, &cobra.Command{
		Use:   "list",
		Short: "list carriers, where they lie, and what is on none",
		Args:  cobra.NoArgs,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		r, err := c.Carriers.List(ctx, &nodepb.ListCarriersRequest{})
		if err != nil {
			return fmt.Errorf("list carriers: %w", err)
		}
		type unwritten struct {
			Repository string `json:"repository"`
			Set        string `json:"set"`
			Bytes      uint64 `json:"bytes"`
		}
		type sampling struct {
			Medium   string   `json:"medium"`
			Year     uint32   `json:"year"`
			Due      string   `json:"due_at"`
			Of       uint32   `json:"of"`
			Carriers []string `json:"carriers"`
			Failed   string   `json:"failed,omitempty"`
		}
		v := struct {
			Carriers  []carrierView `json:"carriers"`
			Unwritten []unwritten   `json:"unwritten"`
			Samplings []sampling    `json:"samplings"`
			Unknown   string        `json:"unknown_media,omitempty"` // days of the reports that cannot be read
		}{[]carrierView{}, []unwritten{}, []sampling{}, r.GetUnknownMedia()}
		plain := slices.DeleteFunc(r.GetCarriers(), func(c *nodepb.Carrier) bool { return c.GetPartOf() != "" })
		for _, x := range append(plain, r.GetMedia()...) {
			one, err := carrierOf(x)
			if err != nil {
				return err
			}
			v.Carriers = append(v.Carriers, one)
		}
		for _, x := range r.GetUnwritten() {
			v.Unwritten = append(v.Unwritten, unwritten{x.GetRepository(), x.GetSet(), x.GetSizeBytes()})
		}
		for _, x := range r.GetSamplings() {
			v.Samplings = append(v.Samplings, sampling{x.GetMedium(), x.GetYear(), term.Instant(x.GetDueAtMillis()), x.GetOf(), x.GetCarriers(), x.GetFailed()})
		}
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintln(w, "NUMBER\tSTATE\tMEDIUM\tSET\tREPOSITORY\tSIZE\tWRITTEN\tREAD\tPLACE")
			for _, x := range v.Carriers {
				fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", x.Number, x.State, x.Medium, x.Set, x.Repository, term.ByteCount(x.Bytes), x.Written, x.Read, term.Safe(x.Place))
			}
			if v.Unknown != "" {
				fmt.Fprintf(w, "carriers of %s may be missing here, because their key is: recover with the newest shares, or check each\n", v.Unknown)
			}
			for _, x := range v.Unwritten {
				fmt.Fprintf(w, "about %s of %s are on no carrier of set %s\n", term.ByteCount(x.Bytes), x.Repository, x.Set)
			}
			for _, x := range v.Samplings {
				fmt.Fprintf(w, "to read since %s, of %d carriers (%s, %d): %s\n", x.Due, x.Of, x.Medium, x.Year, strings.Join(x.Carriers, ", "))
			}
		})
	})
}
