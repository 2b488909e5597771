package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/chunkstore"
	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/record"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/escrow"
	"dengbei/node/rpc"
	"dengbei/registry/certificate"
	"dengbei/registry/restored"
	"dengbei/registry/tlog"
	"dengbei/replication/carrier"
)

func carrierRecoverCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsOperator, &cobra.Command{
		Use:   "recover DIR…",
		Short: "put what carriers have back into this centre's repositories, before or during dengbei recover",
		Long: `Read carriers of this centre into a node that was enrolled again, in any order, all at once or one after the other through one drive. What is
there already is passed over, and every byte is held to its name. Then run "dengbei recover": it asks other centres only for what no carrier has
brought, and for nothing if there is nothing left to ask for. Carriers can also be read while the recovery runs.

DIR may also be a drive to which a holder has copied its folders held/CODE-*, or one of those folders.

The exit status is 1 if files of a carrier could not be read; another carrier or centre may have them.`,
		Args: cobra.MinimumNArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		v := broughtView{Carriers: []broughtCarrier{}}
		p := a.NewProgress("reading", 0, true)
		defer p.End()
		for _, dir := range withHeldCopies(carrier.WithParts(args...)) {
			one, err := bringCarrier(ctx, c, dir, func(n int) { p.Add(int64(n)) })
			if err != nil {
				return fmt.Errorf("carrier in %s: %w", dir, err)
			}
			v.Carriers = append(v.Carriers, one)
		}
		p.End()
		if err := a.Print(v, func(w io.Writer) {
			v.text(w)
			fmt.Fprintln(w, "next\tmore carriers, in any order; after the last one `dengbei recover`")
		}); err != nil {
			return err
		}
		return v.wrong()
	})
}

type broughtCarrier struct {
	Number string   `json:"number"`
	Files  int      `json:"files"` // that were not there before
	Bytes  int64    `json:"bytes"`
	Faults []string `json:"faults"`
}

type broughtView struct {
	Carriers []broughtCarrier `json:"carriers"`
}

func (v broughtView) text(w io.Writer) {
	for _, c := range v.Carriers {
		fmt.Fprintf(w, "%s\t%d files, %s\n", c.Number, c.Files, term.ByteCount(uint64(c.Bytes)))
		for _, f := range c.Faults {
			fmt.Fprintf(w, "NOT READ\t%s\n", term.Safe(f))
		}
	}
}

func (v broughtView) wrong() error {
	for _, c := range v.Carriers {
		if len(c.Faults) > 0 {
			return term.Falsef("%d files of carrier %s could not be read: %s", len(c.Faults), c.Number, term.Safe(strings.Join(cli.FirstOf(c.Faults, 3), ", ")))
		}
	}
	return nil
}

// medium is a carrier or a holder's copy, with files of one repository.
type medium struct {
	number, repository string
	files              []carrier.Content
	faults             []string // what could not be listed
	open               func(carrier.Content) (io.ReadCloser, error)
}

// bringCarrier reads the carrier or the holder's copy in a directory.
func bringCarrier(ctx context.Context, c *rpc.Client, dir string, read func(int)) (_ broughtCarrier, err error) {
	if isHeldCopy(dir) {
		return bring(ctx, c, heldCopy(dir), read)
	}

	o, err := carrier.Open(dir)
	if err != nil {
		return broughtCarrier{}, err
	}
	defer func() { err = errors.Join(err, o.Close()) }()
	m := medium{number: o.Carrier.Number, repository: o.Carrier.Repository, open: o.Read}
	m.files, m.faults = o.Contents()
	return bring(ctx, c, m, read)
}

// bring sends the node what it lacks.
func bring(ctx context.Context, c *rpc.Client, m medium, read func(int)) (broughtCarrier, error) {
	out := broughtCarrier{Number: m.number, Faults: term.OrEmpty(m.faults)}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.Recovery.Bring(ctx)
	if err != nil {
		return out, err
	}
	for _, f := range m.files {
		err := stream.Send(&nodepb.BringRequest{File: &nodepb.BroughtFile{
			Repository: m.repository, Name: f.Name, SizeBytes: uint64(f.SizeBytes), Sha256: f.SHA256.Bytes(),
		}})
		if err != nil {
			return out, streamError(stream, err)
		}
		r, err := stream.Recv()
		if err != nil {
			return out, err
		}
		if !r.GetWanted() {
			continue
		}
		unread := sendContent(stream, m, f, read)
		if errors.Is(unread, errStream) {
			return out, streamError(stream, unread)
		}
		if r, err = stream.Recv(); err != nil {
			return out, err
		}
		if r.GetFault() != "" {
			out.Faults = append(out.Faults, strings.TrimSpace(fmt.Sprintf("%s: %s %v", f.Name, r.GetFault(), errors.Join(unread))))
			continue
		}
		out.Files++
		out.Bytes += f.SizeBytes
	}
	if err := stream.CloseSend(); err != nil {
		return out, err
	}
	if _, err := stream.Recv(); !errors.Is(err, io.EOF) {
		return out, err
	}
	return out, nil
}

// errStream is about the connection, not the carrier.
var errStream = errors.New("the node did not take it")

// streamError returns why the node ended a stream.
func streamError(stream nodepb.Recovery_BringClient, err error) error {
	if _, why := stream.Recv(); why != nil && !errors.Is(why, io.EOF) {
		return why
	}
	return err
}

// sendContent sends a file to its last byte. An empty piece tells the node that the medium could not be read any further.
func sendContent(stream nodepb.Recovery_BringClient, m medium, f carrier.Content, read func(int)) error {
	send := func(b []byte) error {
		if err := stream.Send(&nodepb.BringRequest{Data: b}); err != nil {
			return fmt.Errorf("%w: %w", errStream, err)
		}
		return nil
	}
	in, err := m.open(f)
	if err != nil {
		return errors.Join(err, send(nil))
	}
	defer in.Close()
	buf := make([]byte, 512<<10)
	for left := f.SizeBytes; left > 0; {
		n, err := io.ReadFull(in, buf[:min(int64(len(buf)), left)])
		read(n)
		if err != nil {
			return errors.Join(err, send(nil))
		}
		if err := send(buf[:n]); err != nil {
			return err
		}
		left -= int64(n)
	}
	return nil
}

func carrierJoinCommand(a *cli.App) *cobra.Command {
	var to string
	var shares []string
	var reader *ShareReader
	cmd := &cobra.Command{
		Use:   "join DIR… --to DIR",
		Short: "put carriers together without any node: a repository that restic reads",
		Long: `Copy what carriers hold into one directory, in any order, all at once or one after the other through one drive, and name what is
missing. Each repository becomes a directory below --to that "dengbei repo" and stock restic read. Nothing else is needed: no node, no network.

With the officers' shares, and their passphrases or keys, the password of each repository is written beside it, as REPOSITORY.password: every carrier that was
written after the keys were split has the bundle that the shares open. Remove these files when the work is done.
Of a complete set they also open the certificates, into certificates/, and the configuration and the registry, into system/.
What the deletion orders on the carriers name is deleted from --to.

The exit status is 1 if something is missing or could not be read.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if to == "" || len(shares) == 0 && len(reader.Identities) > 0 || reader.LacksIdentity(shares) {
				return term.Usagef("give --to DIR, and --share with --identity or neither")
			}
			v, err := joinCarriers(cmd.Context(), a, to, args, shares, reader)
			if err != nil {
				return err
			}
			if err := a.Print(v, v.text); err != nil {
				return err
			}
			return v.wrong()
		},
	}
	f := cmd.Flags()
	f.StringVar(&to, "to", "", "`DIR` to put the repositories into (required)")
	f.StringArrayVar(&shares, "share", nil, "share `FILE`; once per share")
	reader = NewShareReader(a, cmd)
	f.StringArrayVar(&reader.Identities, "identity", nil, "`FILE` with an officer's age key; once per officer")
	return cmd
}

type joinedView struct {
	broughtView
	Repositories []joinedRepository `json:"repositories"`
	Set          joinedSet          `json:"set"`
}

type joinedRepository struct {
	ID           string   `json:"id"`
	Path         string   `json:"path"`
	PasswordFile string   `json:"password_file,omitempty"`
	Backups      int      `json:"backups"`
	Until        string   `json:"until"`                // when the newest of the carriers was written
	Missing      []string `json:"missing_files"`        // of these backups
	Carriers     []string `json:"missing_carriers"`     // that have them
	Lost         []string `json:"lost_files,omitempty"` // that no centre had either
	whole        bool
}

// wanted names the carriers that have the missing files. None is known if these are damaged on a carrier that was joined.
func (r joinedRepository) wanted() string {
	if len(r.Carriers) == 0 {
		return "another copy of the damaged carrier"
	}
	return "carrier " + strings.Join(r.Carriers, ", ")
}

func (v joinedView) text(w io.Writer) {
	v.broughtView.text(w)
	defer v.Set.text(w)
	for _, r := range v.Repositories {
		fmt.Fprintf(w, "repository %s\t%s\n", r.ID, r.Path)
		fmt.Fprintf(w, "\t%d backups, as of %s; what came later lies on later carriers\n", r.Backups, r.Until)
		if !r.whole {
			fmt.Fprintf(w, "MISSING\t%d files; look for %s\n", len(r.Missing), r.wanted())
		}
		if len(r.Lost) > 0 {
			fmt.Fprintf(w, "LOST\t%d files were registered as lost when the carriers were written; an older carrier may have them\n", len(r.Lost))
		}
		if r.PasswordFile != "" {
			fmt.Fprintf(w, "password\t%s\n", r.PasswordFile)
		}
	}
}

func (v joinedView) wrong() error {
	for _, r := range v.Repositories {
		if !r.whole {
			return term.Falsef("%s is not whole, %d files are missing: get %s too, or run `dengbei repo repair index` and restore what is left",
				r.ID, len(r.Missing), r.wanted())
		}
	}
	if err := v.broughtView.wrong(); err != nil {
		return err
	}
	return v.Set.wrong()
}

func joinCarriers(ctx context.Context, a *cli.App, to string, dirs, shares []string, reader *ShareReader) (joinedView, error) {
	v := joinedView{broughtView: broughtView{Carriers: []broughtCarrier{}}, Repositories: []joinedRepository{}}
	var secret identity.Secret
	if len(shares) > 0 { // before hours of copying, while the holders are there to be asked
		var err error
		if secret, err = reader.Combine(shares, false); err != nil {
			return v, err
		}
	}
	j, err := carrier.NewJoin(to)
	if err != nil {
		return v, err
	}
	p := a.NewProgress("reading", 0, true)
	defer p.End()
	for _, dir := range carrier.WithParts(dirs...) {
		o, err := carrier.Open(dir)
		if err != nil {
			return v, err
		}
		got, err := j.Add(ctx, o, func(n int) { p.Add(int64(n)) })
		if err := errors.Join(err, o.Close()); err != nil {
			return v, err
		}
		v.Carriers = append(v.Carriers, broughtCarrier{o.Carrier.Number, got.Files, got.Bytes, term.OrEmpty(got.Faults)})
	}
	p.End()
	settled, err := j.Settle()
	if err != nil {
		return v, err
	}
	v.Set = joinedSet{Deleted: settled.Deleted, Kept: settled.Kept, Missing: term.OrEmpty(settled.Missing), Media: term.OrEmpty(settled.Media), NoLists: settled.NoLists}
	joined, err := j.Repositories()
	if err != nil {
		return v, err
	}
	var keys escrow.Bundle
	if len(shares) > 0 {
		if keys, err = escrow.OpenAll(j.Escrow(), secret); err != nil {
			return v, err
		}
		if err := v.Set.decrypt(ctx, to, keys); err != nil {
			return v, err
		}
	}
	for _, x := range joined {
		r := joinedRepository{ID: x.Repository, Path: j.Path(x.Repository), Backups: x.Backups, Until: term.Instant(x.Until.UnixMilli()),
			Missing: term.OrEmpty(x.Missing), Carriers: term.OrEmpty(x.Carriers), Lost: x.Lost, whole: x.Whole()}
		if err := chunkstore.WriteSheet(r.Path); err != nil {
			return v, err
		}
		if password, ok := keys.Password(x.Repository, func(p string) bool { return opens(ctx, r.Path, p) }); ok {
			r.PasswordFile = r.Path + ".password"
			if err := cli.WriteFileDurable(r.PasswordFile, []byte(password+"\n"), 0o600, true); err != nil {
				return v, err
			}
		}
		v.Repositories = append(v.Repositories, r)
	}
	return v, nil
}

func opens(ctx context.Context, dir, password string) bool {
	files, err := chunkstore.Open(dir)
	if err == nil {
		_, err = repository.Open(ctx, keysOnly{files}, password, repository.Options{})
	}
	return err == nil
}

// keysOnly hides a repository's index, which trying a password neither needs nor may fail for.
type keysOnly struct{ *chunkstore.Files }

func (f keysOnly) List(ctx context.Context, kind chunkstore.Kind) iter.Seq2[chunkstore.Entry, error] {
	if kind != chunkstore.Config && kind != chunkstore.Key {
		return func(func(chunkstore.Entry, error) bool) {}
	}
	return f.Files.List(ctx, kind)
}

func carrierRestoreCommand(a *cli.App) *cobra.Command {
	var repo, password, policy, target string
	cmd := &cobra.Command{
		Use:   "restore CERTIFICATE --repo DIR --password-file FILE --policy FILE --target DIR",
		Short: "get one record back from joined carriers, by its certificate; needs no node",
		Long: `Find the record that a certificate is about in a repository that "dengbei carrier join" has put together, write its bag to the new directory
--target, and compare every file with the certificate.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if repo == "" || password == "" || policy == "" || target == "" {
				return term.Usagef("give --repo, --password-file, --policy and --target")
			}
			ctx := cmd.Context()
			raw, err := os.ReadFile(args[0])
			if err != nil {
				return fmt.Errorf("read certificate: %w", err)
			}
			held, err := record.OpenCertificate(raw, policy, "")
			if err != nil {
				return err
			}
			submission, disclosed := held.Value(tlog.FieldSubmission)
			if !disclosed {
				return term.Falsef("certificate %s does not disclose which submission it is about: restore with `dengbei repo restore`", held.Number)
			}
			secret, err := os.ReadFile(password)
			if err != nil {
				return fmt.Errorf("read password: %w", err)
			}
			renamed, destroyed, err := restoreBag(ctx, repo, strings.TrimSpace(string(secret)), "/records/"+submission, held, target)
			if err != nil {
				return fmt.Errorf("record %s: %w", held.Number, err)
			}
			v := struct {
				Number    string            `json:"number"`
				Target    string            `json:"target"`
				Renamed   []restored.Rename `json:"renamed"`
				Destroyed []string          `json:"destroyed,omitempty"` // as the bag's notes say
			}{held.Number, filepath.Clean(target), term.OrEmpty(renamed), destroyed}
			return a.Print(v, func(w io.Writer) {
				fmt.Fprintf(w, "%s restored to %s: every file equals its certificate\n", v.Number, v.Target)
				record.PrintRenamed(w, v.Renamed)
				for _, path := range v.Destroyed {
					fmt.Fprintf(w, "not there, destroyed by order as the bag says\t%s\n", term.Safe(path))
				}
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&repo, "repo", "", "`DIR` of the repository (required)")
	f.StringVar(&password, "password-file", "", "`FILE` with its password (required)")
	f.StringVar(&policy, "policy", "", "`FILE` with the keys by which to verify the certificate (required)")
	f.StringVar(&target, "target", "", "`DIR` to make (required)")
	return cmd
}

// restoreBag writes a directory of some snapshot to target. Each bag lies in the one that was taken when it was registered.
func restoreBag(ctx context.Context, dir, password, bag string, held *certificate.Verified, target string) (renamed []restored.Rename, destroyed []string, err error) {
	files, err := chunkstore.Open(dir)
	if err != nil {
		return nil, nil, err
	}
	repo, err := repository.Open(ctx, files, password, repository.Options{ReadHeaders: true})
	if err != nil {
		return nil, nil, err
	}
	snapshots, _, err := repo.Snapshots(ctx)
	if err != nil {
		return nil, nil, err
	}
	// A disposal of items that was stopped leaves a snapshot without them beside the one that counts, so the fullest bag is taken.
	var fullest *repository.ID
	var unreadable error // an older snapshot may have the bag all the same
	for _, s := range slices.Backward(snapshots) {
		root, err := restore.Find(ctx, repo, s.ID, bag)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil && root.Subtree == nil {
			err = fmt.Errorf("%s is no directory", bag)
		}
		var gone []string
		if err == nil {
			gone, err = readDestroyed(ctx, repo, *root.Subtree)
		}
		if err != nil {
			unreadable = err
			continue
		}
		if fullest == nil || len(gone) < len(destroyed) {
			fullest, destroyed = root.Subtree, gone
		}
		if len(destroyed) == 0 {
			break
		}
	}
	if fullest != nil {
		renamed, err = writeBag(ctx, repo, *fullest, destroyed, held, target)
		return renamed, destroyed, err
	}
	if unreadable != nil {
		return nil, nil, unreadable
	}
	return nil, nil, term.Falsef("none of %d snapshots has %s: it lies in another repository, or on a carrier that is missing", len(snapshots), bag)
}
