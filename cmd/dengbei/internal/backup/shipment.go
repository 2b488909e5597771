package backup

import (
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/mod/sumdb/note"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/durable"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
)

// Files in the directory of a holder by media.
const (
	holderKeyFile  = "receipt.key"
	holderBookFile = "carriers.json"
)

func shipmentCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "shipment",
		Short: "copies at an archive that has no node and no line (离线异地备份)",
		Long: `A holder by media needs this program and a directory, and nothing else. Once, it makes an "offer", which the owner's centre can "accept". Then,
as often as was agreed, the owner writes carriers of the set at-CODE ("carrier write --set") and can "send" them with signed lists. The holder reads
every byte to "receive" them, and signs a receipt if nothing is missing. When the owner can "confirm" that, the copy counts in "backup plan".`,
	}
	accept := &cobra.Command{Use: "accept OFFER", Short: "owner: register the agreement that a holder has offered", Args: cobra.ExactArgs(1)}
	confirm := &cobra.Command{Use: "confirm RECEIPT", Short: "owner: register a holder's receipt", Args: cobra.ExactArgs(1)}
	cmd.AddCommand(shipmentOfferCommand(a), shipmentSendCommand(a), shipmentReceiveCommand(a),
		a.WithClient(cli.AsOperator, accept, func(ctx context.Context, c *rpc.Client, args []string) error {
			var offer registrypb.Agreement
			if err := readMessage(args[0], &offer); err != nil {
				return err
			}
			return putAgreement(ctx, a, c, &offer, false, offer.GetId())
		}),
		a.WithClient(cli.AsOperator, confirm, func(ctx context.Context, c *rpc.Client, args []string) error {
			var arrival registrypb.PutArrival
			if err := readMessage(args[0], &arrival); err != nil {
				return err
			}
			r, err := c.Carriers.Arrived(ctx, &arrival)
			if err != nil {
				return err
			}
			return showArrival(a, r, nil)
		}))
	return cmd
}

// maxShipmentFile bounds what one archive sends another beside carriers: a list of some ten thousand.
const maxShipmentFile = 16 << 20

// readSent returns no more of a file than that. What is cut off does not parse.
func readSent(file string) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, maxShipmentFile))
}

func readMessage(file string, m proto.Message) error {
	text, err := readSent(file)
	if err == nil && protojson.Unmarshal(text, m) != nil {
		err = term.Falsef("%s is not the file that the holder's program writes for this", file)
	}
	return err
}

func writeMessage(file string, m proto.Message) error {
	text, err := protojson.MarshalOptions{UseProtoNames: true, Multiline: true}.Marshal(m)
	if err != nil {
		return err
	}
	return cli.WriteFileDurable(file, append(text, '\n'), 0o644, false)
}

func showArrival(a *cli.App, r *registrypb.Receipt, faults []string) error {
	v := struct {
		Holder     string   `json:"holder"`
		Repository string   `json:"repository"`
		Sequence   uint64   `json:"sequence"`
		Verified   string   `json:"verified_at,omitempty"`
		Faults     []string `json:"faults"`
	}{r.GetHolder(), r.GetRepository(), r.GetManifestSequence(), term.Instant(r.GetVerifiedAtMillis()), term.OrEmpty(faults)}
	return a.Print(v, func(w io.Writer) {
		for _, fault := range faults {
			fmt.Fprintln(w, term.Safe(fault))
		}
		if len(faults) == 0 {
			fmt.Fprintf(w, "%s has %s up to backup %d; every byte was read on %s or later\n", v.Holder, v.Repository, v.Sequence, v.Verified)
		}
	})
}

func shipmentOfferCommand(a *cli.App) *cobra.Command {
	h := &registrypb.MediaHolder{}
	terms := agreementTerms{Agreement: &registrypb.Agreement{ByMedia: h}}
	var dir, out string
	var longitude, latitude float64
	cmd := &cobra.Command{
		Use:   "offer ID --owner CODE --holder CODE --name NAME --dir DIR -o FILE",
		Short: "holder: sign an agreement to keep a centre's carriers",
		Args:  cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if err := terms.complete(args[0]); err != nil {
				return err
			}
			if dir == "" || out == "" || h.GetName() == "" || !(math.Abs(longitude) <= 180 && math.Abs(latitude) <= 90) {
				return term.Usagef("give --name, --dir and -o, and a place on earth")
			}
			key, err := identity.LoadOrCreateSigningKey(filepath.Join(dir, holderKeyFile))
			if err != nil {
				return err
			}
			h.LongitudeE6, h.LatitudeE6, h.ReceiptKey = int32(longitude*1e6), int32(latitude*1e6), key.Public().(ed25519.PublicKey)
			h.Signature = ed25519.Sign(key, registry.OfferStatement(terms.Agreement))
			if err := writeMessage(out, terms.Agreement); err != nil {
				return err
			}
			sum := fmt.Sprintf("%x", sha256.Sum256(h.GetReceiptKey()))
			return a.Print(map[string]string{"file": out, "key_sha256": sum}, func(w io.Writer) {
				fmt.Fprintf(w, "send %s to the owner, and put this into the agreement on paper, for the officer who approves:\nreceipt_key: SHA-256 %s\n", out, sum)
			})
		},
	}
	terms.add(cmd)
	f := cmd.Flags()
	f.StringVar(&h.Name, "name", "", "`NAME` of the holder (required)")
	f.Float64Var(&longitude, "longitude", 0, "of its store, in `DEGREES`")
	f.Float64Var(&latitude, "latitude", 0, "of its store, in `DEGREES`")
	f.StringVar(&h.HazardZone, "hazard-zone", "", "`NAME` of its hazard zone")
	f.StringVar(&h.Site, "site", "", "`NAME` of its building, as centres that share it call it")
	f.Uint32Var(&h.EveryDays, "every", 90, "`DAYS` within which a backup has to arrive")
	f.StringVar(&dir, "dir", "", "the holder's `DIR`, for its key and what it has read; keep it (required)")
	f.StringVarP(&out, "output", "o", "", "`FILE` to make (required)")
	return cmd
}

func shipmentSendCommand(a *cli.App) *cobra.Command {
	var seal, out string
	cmd := &cobra.Command{Use: "send CODE --seal NUMBER --out DIR", Short: "owner: sign a list of the carriers for each repository", Args: cobra.ExactArgs(1)}
	cmd.Flags().StringVar(&seal, "seal", "", "`NUMBER` of the seal (封条) on the box (required)")
	cmd.Flags().StringVar(&out, "out", "", "`DIR` to make (required)")
	return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		if out == "" {
			return term.Usagef("give --out DIR")
		}
		r, err := c.Carriers.Ship(ctx, &nodepb.ShipRequest{Holder: args[0], Seal: seal})
		if err != nil {
			return err
		}
		var lists []string
		err = cli.NewDirectory(out, func(partial string) (err error) {
			for _, repository := range slices.Sorted(maps.Keys(r.GetLists())) {
				name := filepath.Base(repository) + ".list"
				lists = append(lists, filepath.Join(out, name))
				err = errors.Join(err, cli.WriteFileDurable(filepath.Join(partial, name), r.GetLists()[repository], 0o644, false))
			}
			return err
		})
		if err != nil {
			return err
		}
		return a.Print(map[string][]string{"lists": lists}, func(w io.Writer) { fmt.Fprintln(w, strings.Join(lists, "\n")) })
	})
}

func shipmentReceiveCommand(a *cli.App) *cobra.Command {
	var dir, policy, seal, out string
	var lost []string
	cmd := &cobra.Command{
		Use:   "receive LIST [CARRIER…] --policy FILE --seal NUMBER --dir DIR -o FILE",
		Short: "holder: read carriers, and sign a receipt once all of a list are sound",
		Long: `Read every byte of carriers, all at once or one after the other through one drive; what was found is remembered in DIR. There is a receipt only if
the owner's authority has signed the list, the seal is the one that it names, and each of its carriers was found sound. Otherwise the exit status is 1.

A receipt bears the date of its oldest reading. Read the old carriers again before that is two years ago.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if policy == "" || out == "" || !cli.Exists(filepath.Join(dir, holderKeyFile)) {
				return term.Usagef("give --policy, -o, and the --dir with which the offer was made")
			}
			s, err := openShipment(args[0], policy)
			if err != nil {
				return err
			}
			if seal != s.Seal {
				return term.Falsef("the box was sent under another seal than %q: call centre %s", seal, s.Owner)
			}
			book, err := readIntoBook(cmd.Context(), a, filepath.Join(dir, holderBookFile), args[1:], s.Owner, lost)
			if err != nil {
				return err
			}
			return signArrival(a, s, book, dir, out)
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&lost, "lost", nil, "`NUMBER` of a carrier that is gone, or cannot be read at all; may be repeated")
	f.StringVar(&policy, "policy", "", "policy `FILE` of the owner's network, which has not come with the box (required)")
	f.StringVar(&seal, "seal", "", "`NUMBER` of the seal that was on the box, unbroken (required)")
	f.StringVar(&dir, "dir", "", "the holder's `DIR` (required)")
	f.StringVarP(&out, "output", "o", "", "`FILE` to make: the receipt (required)")
	return cmd
}

// openShipment reads a list that its owner's authority has signed.
func openShipment(file, policyFile string) (s carrier.Shipment, err error) {
	policy, err := cli.ReadPolicy(policyFile)
	signed, unread := readSent(file)
	if err := errors.Join(err, unread); err != nil {
		return s, err
	}
	for _, authority := range policy.Spec().Authorities {
		v, err := note.NewVerifier(authority.VKey)
		if err != nil {
			continue // of SM2
		}
		if n, err := note.Open(signed, note.VerifierList(v)); err == nil {
			if s, err = carrier.ParseShipment([]byte(n.Text)); err != nil || s.Owner == authority.Code {
				return s, err
			}
		}
	}
	return s, term.Falsef("%s is not signed by its sender: it was altered, or the sender has a newer key than %s knows", file, policyFile)
}

// readIntoBook keeps each reading at once: the next may take hours.
func readIntoBook(ctx context.Context, a *cli.App, file string, carriers []string, owner string, lost []string) (carrier.Book, error) {
	book := carrier.Book{}
	state := durable.JSONFile[carrier.Book]{Path: file, Indent: " "}
	_, err := state.Load(&book)
	if err != nil {
		return nil, fmt.Errorf("%s: put it aside, and read all carriers again: %w", file, err)
	}
	if err := cli.CheckReplaceable(file); err != nil {
		return nil, err
	}
	keep := func() error { return state.Save(book) }
	for _, number := range lost {
		book.Forget(owner, number)
	}
	p := a.NewProgress("reading", 0, true)
	defer p.End()
	for err = keep(); err == nil && len(carriers) > 0; err, carriers = keep(), carriers[1:] {
		r, err := carrier.Read(ctx, carriers[0], func(n int) { p.Add(int64(n)) })
		if err != nil {
			return nil, fmt.Errorf("%w; if it cannot be read any more, say so with --lost NUMBER, and tell its owner", err)
		}
		book.Note(r, time.Now())
	}
	return book, err
}

func signArrival(a *cli.App, s carrier.Shipment, book carrier.Book, dir, out string) error {
	b := s.Backup
	r := &registrypb.Receipt{
		Holder: s.Holder, Repository: b.Repository, Manifest: b.Manifest, ManifestSequence: b.Sequence, SetRoot: b.SetRoot, Files: b.Files, SizeBytes: b.SizeBytes,
	}
	oldest, faults := book.Check(s)
	if len(faults) > 0 {
		return errors.Join(showArrival(a, r, faults), term.Falsef("no receipt: of %d carriers %s", len(s.Carriers), term.Safe(strings.Join(cli.FirstOf(faults, 3), "; "))))
	}
	key, err := identity.LoadOrCreateSigningKey(filepath.Join(dir, holderKeyFile))
	if err != nil {
		return err
	}
	r.VerifiedAtMillis = oldest.UnixMilli()
	arrival := &registrypb.PutArrival{Owner: s.Owner, Agreement: s.Agreement, Receipt: r, ListedAtMillis: s.Made.UnixMilli()}
	r.Signature = ed25519.Sign(key, registry.ArrivalStatement(arrival))
	if err := writeMessage(out, arrival); err != nil {
		return err
	}
	return showArrival(a, r, nil)
}
