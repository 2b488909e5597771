package agent

import (
	"fmt"
	"path/filepath"
	"time"

	"dengbei/cmd/dengbei/internal/cases"
	"dengbei/node/status/cadence"
)

// Status is how a job stands.
type Status struct {
	Job       string    `json:"job"`
	OK        bool      `json:"ok"`
	Done      time.Time `json:"done"`              // the newest run that was made whole; for a new job, when it began
	Next      time.Time `json:"next"`              // when the next one is due, or was
	Missed    bool      `json:"missed"`            // it has been due for longer than alarm_after
	Trouble   string    `json:"trouble,omitempty"` // why the last attempt is not done
	Received  int       `json:"received"`          // deliveries that the centre has
	Certified int       `json:"certified"`         // those whose certificates are here
	Unsent    int       `json:"unsent"`            // deliveries without a receipt
	Kept      int       `json:"kept"`              // dumps that are still on this machine
	Suspect   string    `json:"suspect,omitempty"` // as in [Word], of the newest delivery
	// Unjudged says that the agent has no verdict on the newest version of a series yet.
	Unjudged bool `json:"unjudged,omitempty"`
	// Overdue says that the folders of a job came regularly and have stopped. Newest is when the last of such folders came.
	Overdue bool      `json:"overdue"`
	Newest  time.Time `json:"newest,omitzero"`
	// Returned lists what the centre has returned or refused and that was not replaced since, with its reasons.
	Returned []Delivery `json:"returned"`
	// Cases is set for a job that takes them, in the place of Returned.
	Cases *cases.Counts `json:"cases,omitempty"`
}

// Statuses reads how every job stands. It needs no running agent, and disturbs none.
func (c *Config) Statuses(now time.Time) ([]Status, error) {
	var out []Status
	for i := range c.Jobs {
		job := &c.Jobs[i]
		s := Status{Job: job.Name, Returned: []Delivery{}}
		j := &journal{dir: filepath.Join(c.State, job.Name)}
		var state jobState
		there, err := readJSON(filepath.Join(j.dir, jobFile), &state)
		if err != nil {
			return nil, err
		}
		if !there {
			s.Missed, s.Trouble = true, "it has never run: start the agent"
			out = append(out, s)
			continue
		}
		if err := j.read(); err != nil {
			return nil, fmt.Errorf("job %s: %w", job.Name, err)
		}
		spooled, err := j.spooled()
		if err != nil && !gone(err) {
			return nil, fmt.Errorf("job %s: %w", job.Name, err)
		}
		s.Kept = len(spooled)

		subject := func(d *Delivery) string { // every dump takes the place of the one before
			if job.Folder == "" {
				return ""
			}
			return d.Folder
		}
		last := map[string]*Delivery{}
		for _, d := range j.all {
			last[subject(d)], s.Suspect = d, d.Suspect
			hasVerdict := d.Suspect != "" || d.State == registered || d.State == returned || d.State == refused
			s.Unjudged = job.series() != "" && !hasVerdict
			switch {
			case !d.Received:
				s.Unsent++
			case d.State == registered && d.Certified:
				s.Certified++
				fallthrough
			default:
				s.Received++
			}
		}
		for _, d := range j.all {
			if job.Cases == nil && last[subject(d)] == d && (d.State == returned || d.State == refused) {
				s.Returned = append(s.Returned, *d)
			}
		}
		s.Done, s.Next, s.Trouble = state.Done, job.next(state.Done).UTC(), state.Trouble
		s.Missed = now.Sub(s.Next) > c.AlarmAfter
		usual := job.cadence(j.all)
		s.Overdue, s.Newest = usual.Overdue(now), usual.Last
		s.OK = !s.Missed && !s.Overdue && s.Trouble == "" && len(s.Returned) == 0 && s.Suspect == ""
		if job.Cases != nil {
			n, err := cases.Count(filepath.Join(j.dir, casesName), job.Cases.Callback != "", now.Add(-job.Cases.Period-c.AlarmAfter))
			if err != nil {
				return nil, fmt.Errorf("job %s: %w", job.Name, err)
			}
			s.Cases, s.OK = &n, s.OK && len(n.Returned)+n.Failing+n.Overdue == 0
		}
		out = append(out, s)
	}
	return out, nil
}

// cadence returns how regularly a watched folder was filled. A dump that is not made is a missed run instead.
func (j *Job) cadence(deliveries []*Delivery) cadence.Cadence {
	if j.Folder == "" {
		return cadence.Cadence{}
	}

	var times []time.Time
	for _, d := range deliveries {
		times = append(times, d.At)
	}
	if j.Series != "" {
		return cadence.OfSeries(times)
	}
	return cadence.OfFolder(times)
}
