package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"dengbei/cmd/dengbei/internal/acl"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/durable"
)

// Centre is where the agent hands in.
type Centre interface {
	// Pack reads what r names and describes it. Nothing of it leaves.
	Pack(ctx context.Context, r Request) (*Parcel, error)
	// Send signs p, hands it in and returns the centre's signed receipt as JSON; nil if the centre was recovered since and has it no longer.
	// Sending what the centre has already gives the same receipt. An error that matches [ErrRefused] says that sending p again is of no use.
	Send(ctx context.Context, p *Parcel) (receipt []byte, err error)
	// Show returns the centre's last word about a submission.
	Show(ctx context.Context, id string) (Word, error)
	// Certificate returns the certificate of a record, or nil if there is none yet.
	Certificate(ctx context.Context, number string) ([]byte, error)
}

// ErrRefused is matched by errors of [Centre.Send] for what cannot be handed in as it was described: its files have changed or are gone, or the
// centre does not take it.
var ErrRefused = errors.New("not taken as it was described")

// ErrFaulty is matched beside [ErrRefused] if the reason lies in what was described, and not in the state of the centre or the unit.
var ErrFaulty = errors.New("faulty")

// ErrUnknown is matched by errors of [Centre.Show] for a submission that the centre does not have.
var ErrUnknown = errors.New("unknown to the centre")

// Request is what becomes one submission.
type Request struct {
	Job      *Job
	Folder   string // absolute; its name is the title
	Corrects string // ID of the returned submission that it replaces, or ""
	Amends   string // number of the record whose place it takes, or ""
	Series   string // that it is a version of, if the centre knows series; or ""
	Agent    string // tells this job's versions from those of a job with the same series on another machine

	// Of a batch of cases:
	Title    string
	Case     string   // ID of its only case, if that is a joint one
	Agencies []string // that take part in it
}

// Parcel is a submission as it was described.
type Parcel struct {
	ID          string
	Folder      string
	Description []byte
	Content     string // a digest of the files' names and bytes, whatever else is said of them
}

// Word is what a centre says of a submission.
type Word struct {
	State   string // registered, returned and refused are its last
	Numbers []string
	Reasons []string
	Suspect string // why a registered version does not count for the retention rule

	Incomplete bool // its certificate names something that a dump in it may lack
	Copied     bool // another centre has it, so that the unit's files may go
	ByProgram  bool // no officer has turned it down
}

// States after which the centre does no more.
const (
	registered = "registered"
	returned   = "returned"
	refused    = "refused"
)

// Agent works off the jobs of a configuration.
type Agent struct {
	config *Config
	centre Centre
	log    *slog.Logger
	now    func() time.Time
	lock   *os.File

	journals []*journal // of the jobs in their order; nil before they are opened
	caseJobs []*caseJob // likewise
}

// lockFile lies in the state directory.
const lockFile = "lock"

// Open takes the state directory for this agent alone. Close gives it back.
func Open(c *Config, centre Centre, log *slog.Logger) (*Agent, error) {
	if err := os.MkdirAll(c.State, 0o700); err != nil {
		return nil, fmt.Errorf("state of the agent: %w", err)
	}
	f, err := os.OpenFile(filepath.Join(c.State, lockFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("state of the agent: %w", err)
	}
	if err := durable.Lock(f); err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s for this agent alone: %w", c.State, err), f.Close())
	}
	warnUnprotected(log, protectState(c.State))
	return &Agent{
		config: c, centre: centre, log: log, now: time.Now, lock: f, journals: make([]*journal, len(c.Jobs)), caseJobs: make([]*caseJob, len(c.Jobs)),
	}, nil
}

// Close ends the use of the state directory. Nothing may run.
func (a *Agent) Close() (err error) {
	for _, c := range a.caseJobs {
		if c != nil {
			err = errors.Join(err, c.close())
		}
	}
	return errors.Join(err, a.lock.Close())
}

// pause is how long a job rests between looking whether it is due, and for news of what it has handed in.
const pause = 10 * time.Second

// retryAfter is how long a run that failed rests: it may read a whole folder, or dump a whole database, to fail again.
const retryAfter = 5 * time.Minute

// Run works until ctx ends. Jobs do not wait for each other. [Agent.Listen] comes first.
func (a *Agent) Run(ctx context.Context) {
	var jobs sync.WaitGroup
	for i := range a.config.Jobs {
		if c := a.caseJobs[i]; c != nil {
			jobs.Go(func() { c.run(ctx) })
			continue
		}
		jobs.Go(func() {
			for {
				_ = a.turn(ctx, i, false) // it was logged and written down
				select {
				case <-ctx.Done():
					return
				case <-time.After(pause):
				}
			}
		})
	}
	jobs.Wait()
}

// Once makes every job's run now, due or not, and returns what did not get done.
func (a *Agent) Once(ctx context.Context) error { return a.eachJob(ctx, true) }

// Due runs the jobs that are due, fetches news of all, and returns what is not done.
func (a *Agent) Due(ctx context.Context) error { return a.eachJob(ctx, false) }

func (a *Agent) eachJob(ctx context.Context, anyway bool) error {
	var failed error
	for i := range a.config.Jobs {
		failed = errors.Join(failed, a.turn(ctx, i, anyway))
	}
	return failed
}

func (a *Agent) journalOf(i int) (_ *journal, err error) {
	if name := a.config.Jobs[i].Name; a.journals[i] == nil {
		if a.journals[i], err = openJournal(a.config.State, name); err == nil && !acl.Protected(a.journals[i].dir) {
			warnUnprotected(a.log.With("job", name), acl.ProtectTree(a.journals[i].dir)) // a new one, whose parent may be shared
		}
	}
	return a.journals[i], err
}

// turn runs a job if it is due and fetches news. What goes wrong is written down, logged once for each new trouble, and returned.
func (a *Agent) turn(ctx context.Context, i int, anyway bool) error {
	job := &a.config.Jobs[i]
	log := a.log.With("job", job.Name)
	if job.Cases != nil {
		c, err := a.openCases(i)
		if err != nil {
			return fmt.Errorf("job %s: %w", job.Name, err)
		}
		return c.once(ctx, anyway)
	}

	j, err := a.journalOf(i)
	var state jobState
	if err == nil {
		state, err = j.job(a.now())
	}
	if err != nil {
		a.journals[i] = nil // it is read again
		log.Error("the journal cannot be used", "err", err)
		return fmt.Errorf("job %s: %w", job.Name, err)
	}
	before := state
	if now := a.now(); state.Done.After(now) { // the clock was set back: the job would rest until it is that late again
		state.Done = now.UTC()
	}
	due := job.due(state.Done, a.now())
	if due.IsZero() && anyway {
		due = a.now()
	}
	switch {
	case !anyway && !state.Tried.IsZero() && (due.IsZero() || a.now().Sub(state.Tried).Abs() < retryAfter): // Abs: the clock may have been ahead
		err = errors.New(state.Trouble)
	case !due.IsZero():
		if err = a.handIn(ctx, log, job, j, due); err == nil {
			state.Done, state.Tried = due.UTC(), time.Time{}
		} else {
			state.Tried = a.now().UTC()
		}
	}
	if news := a.follow(ctx, log, j, anyway); err == nil {
		err = news
	}
	if ctx.Err() != nil {
		return fmt.Errorf("job %s: %w", job.Name, ctx.Err())
	}
	if state.Trouble = ""; err != nil {
		state.Trouble = err.Error()
		if state.Trouble != before.Trouble {
			log.Error("the job is not done; it is tried again", "err", err)
		}
		err = fmt.Errorf("job %s: %w", job.Name, err)
	} else if before.Trouble != "" {
		log.Info("the job is done again")
	}
	if state != before {
		err = errors.Join(err, j.setJob(state))
	}
	return err
}

// handIn makes the run that is due.
func (a *Agent) handIn(ctx context.Context, log *slog.Logger, job *Job, j *journal, due time.Time) error {
	last := map[string]*Delivery{} // of each folder
	var failed error
	for _, d := range j.all {
		if !d.Received { // a crash or a break came between
			err := a.send(ctx, log, j, d)
			if errors.Is(err, ErrRefused) {
				continue // it is forgotten, and described anew below
			}
			failed = errors.Join(failed, err)
		}
		last[d.Folder] = d
	}
	var err error
	watched := job.Folder
	if watched == "" {
		watched = j.spool()
		err = a.spool(ctx, log, job, watched, due, last)
	}
	failed = errors.Join(failed, err)
	folders, beside, err := subfolders(watched)
	if err != nil {
		return errors.Join(failed, err)
	}
	if beside > 0 {
		failed = errors.Join(failed, fmt.Errorf("%d files lie beside the folders in %s and are not handed in: move each into a folder of its own", beside, job.Folder))
	}
	for _, folder := range folders {
		if err := a.deliver(ctx, log, job, j, folder, last); err != nil {
			failed = errors.Join(failed, fmt.Errorf("folder %s: %w", folder, err))
		}
	}
	return failed
}

// spool makes the dump of a run in a folder below dir, unless an earlier attempt has.
func (a *Agent) spool(ctx context.Context, log *slog.Logger, job *Job, dir string, due time.Time, last map[string]*Delivery) error {
	folder := filepath.Join(dir, job.Name+" "+due.In(term.ArchiveTime).Format("2006-01-02 150405"))
	if _, err := os.Stat(folder); err == nil || last[folder] != nil {
		return nil
	}
	making := filepath.Join(dir, ".part")             // which nobody hands in
	if err := durable.RemoveAll(making); err != nil { // of an attempt that was cut off
		return err
	}
	if err := os.Mkdir(making, 0o700); err != nil {
		return err
	}
	keepPrivate(making)
	d, err := job.dump(ctx, making, a.now()) // a run that is made up later holds what was there then
	if err == nil {
		warnUnprotected(log, acl.ProtectTree(making)) // a file that the program has moved here inherits nothing
		err = syncFiles(making)
	}
	if err != nil {
		return errors.Join(err, durable.WhileInUse(func() error { return durable.RemoveAll(making) }))
	}
	for _, warning := range d.Warnings {
		log.Warn("the dump may not be faithful", "folder", folder, "why", warning)
	}
	if err := durable.Rename(making, folder); err != nil {
		return err
	}
	return durable.SyncDir(dir)
}

// deliver hands a folder in, unless that was done or somebody is still filling it. One that changed since takes the place of what was
// handed in: as a correction if the centre returned that, as a new version if it was registered.
func (a *Agent) deliver(ctx context.Context, log *slog.Logger, job *Job, j *journal, folder string, last map[string]*Delivery) error {
	l, err := lookAt(ctx, folder, job.Marker)
	if gone(err) {
		return nil // it is being moved
	}
	if err != nil {
		return err
	}
	before := last[folder]
	if before != nil && (before.Mark == l.mark || !before.Received || job.Folder == "") { // a dump changes only while it is being removed
		return nil
	}
	if job.Folder != "" && !job.complete(l, a.now()) {
		return nil
	}
	r := Request{Job: job, Folder: folder, Series: job.series()}
	if before != nil {
		r.Amends = before.Amends // a version that was not taken is still to take the same place
		switch before.State {
		case returned:
			r.Corrects = before.ID
		case registered:
			r.Amends = before.Numbers[0]
		case refused:
		default:
			return fmt.Errorf("changed after it was handed in as %.16s…, which the centre has not decided on: the change waits for that", before.ID)
		}
	}
	if r.Series != "" {
		r.Amends = "" // it is the next version, and the earlier ones stay in force
		if r.Agent, err = j.agentName(); err != nil {
			return err
		}
	}
	p, err := a.centre.Pack(ctx, r)
	if err != nil {
		return err
	}
	if after, err := lookAt(ctx, folder, job.Marker); err != nil || after.mark != l.mark {
		return errors.Join(errors.New("changed while it was read; it is read again"), err)
	}
	if before != nil && before.State == registered && before.Content == p.Content { // only times or rights have changed
		before.Mark = l.mark
		return j.set(before)
	}
	d := &Delivery{ID: p.ID, Folder: folder, Mark: l.mark, Content: p.Content, Amends: r.Amends, At: a.now().UTC()}
	if err := j.begin(d, p); err != nil {
		return err
	}
	return a.send(ctx, log, j, d)
}

// send hands in what is written down, as often as it takes until the receipt is too.
func (a *Agent) send(ctx context.Context, log *slog.Logger, j *journal, d *Delivery) error {
	err := a.transmit(ctx, log, j, d)
	if errors.Is(err, ErrRefused) {
		log.Warn("the delivery is given up, and described anew if its folder is there", "submission", d.ID, "folder", d.Folder, "err", err)
		return errors.Join(err, j.forget(d))
	}
	return err
}

// transmit is [Agent.send] for a caller that deals with a refusal itself.
func (a *Agent) transmit(ctx context.Context, log *slog.Logger, j *journal, d *Delivery) error {
	p, err := j.parcel(d)
	if err != nil {
		return err
	}
	receipt, err := a.centre.Send(ctx, p)
	if err != nil {
		return err
	}
	if receipt != nil {
		if err := writeFile(j.path(d.ID, receiptFile), receipt); err != nil {
			return err
		}
	}
	d.Received = true
	log.Info("handed in", "submission", d.ID, "folder", d.Folder)
	return j.set(d)
}

// copyCheckInterval is how often a running agent asks whether another centre has a dump. At a lone centre it asks for ever.
const copyCheckInterval = 5 * time.Minute

// follow asks what became of everything that was handed in, fetches certificates, and removes the dumps that are not needed any more.
func (a *Agent) follow(ctx context.Context, log *slog.Logger, j *journal, anyway bool) error {
	spooled, failed := j.spooled()
	for i, d := range j.all {
		undecided := d.Received && !d.settled()
		confirmable := d.Suspect != "" && i == len(j.all)-1 // an officer may confirm it
		awaitsCopy := d.State == registered && !d.Copied && slices.Contains(spooled, d)
		checkDue := anyway || a.now().Sub(d.asked).Abs() >= copyCheckInterval
		if !undecided && !confirmable && !(awaitsCopy && checkDue) {
			continue
		}

		if err := a.ask(ctx, log, j, d); err != nil {
			failed = errors.Join(failed, fmt.Errorf("submission %.16s…: %w", d.ID, err))
		} else {
			d.asked = a.now()
		}
	}
	return errors.Join(failed, j.clear())
}

func (a *Agent) ask(ctx context.Context, log *slog.Logger, j *journal, d *Delivery) error {
	w, err := a.centre.Show(ctx, d.ID)
	if err != nil {
		return err
	}
	sameVerdict := w.Suspect == d.Suspect && w.Incomplete == d.Incomplete && w.Copied == d.Copied
	if w.State == d.State && sameVerdict && (w.State != registered || d.Certified) {
		return nil
	}
	if w.Suspect != "" && d.Suspect == "" {
		log.Error("the centre finds a version suspect: check the export", "submission", d.ID, "why", w.Suspect)
	}
	if w.State == registered && len(w.Numbers) == 0 {
		return errors.New("the centre calls it registered and names no number")
	}
	d.State, d.Numbers, d.Reasons, d.Suspect = w.State, w.Numbers, w.Reasons, w.Suspect
	d.Incomplete, d.Copied, d.ByProgram = w.Incomplete, w.Copied, w.ByProgram
	switch w.State {
	case returned, refused:
		d.Certified = true // there will be none
		if !slices.ContainsFunc(w.Reasons, isSplitReason) {
			log.Error("the centre turned a delivery down", "submission", d.ID, "folder", d.Folder, "state", w.State)
		}
	case registered:
		if d.Certified {
			break
		}
		for _, number := range d.Numbers {
			b, err := a.centre.Certificate(ctx, number)
			if err != nil {
				return err
			}
			if b == nil {
				return j.set(d)
			}
			if err := writeFile(j.path(d.ID, number+".cert"), b); err != nil {
				return err
			}
		}
		d.Certified = true
		log.Info("registered", "submission", d.ID, "numbers", d.Numbers)
	}
	return j.set(d)
}
