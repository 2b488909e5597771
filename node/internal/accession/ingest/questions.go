package ingest

import (
	"strconv"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

// answerTime is how long a secrecy question may stay open before it raises an alarm.
const answerTime = 4 * time.Hour

// openQuestions is what a report says of the secrecy questions that no officer has answered.
type openQuestions struct {
	count int
	since time.Time // of the inspection, so that a restart does not move it
	asOf  time.Time // the state's last change
}

// questionsOf returns the open questions of a submission. A report is parsed once for each change of its state.
func (d *Pipeline) questionsOf(s *intake.Summary) openQuestions {
	if s.Phase != intake.Inspected {
		return openQuestions{}
	}
	d.mu.Lock()
	open, known := d.questions[s.ID]
	d.mu.Unlock()
	if known && open.asOf.Equal(s.ChangedAt) {
		return open
	}
	open = openQuestions{asOf: s.ChangedAt}
	state, err := d.quarantine.Load(s.ID)
	if err == nil && !sound(state.Inspection) {
		text, _ := d.quarantine.Report(s.ID)
		report, err := fournature.ParseReport(text)
		if err != nil { // the next answer has it inspected again
			return open
		}
		for _, q := range report.Questions() {
			if q.Answer == nil {
				open.count, open.since = open.count+1, report.At
			}
		}
		if digest.Of(text) != state.Report { // an answer is being stored
			return open
		}
	}
	if err == nil {
		d.mu.Lock()
		d.questions[s.ID] = open
		d.mu.Unlock()
	}
	return open
}

// OverdueQuestions returns an alarm if submissions have had an open secrecy question for too long. It names the oldest, and no file.
func (d *Pipeline) OverdueQuestions(now time.Time) []error {
	var overdue []digest.Digest
	for _, s := range d.quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Inspected}, Except: recordinfo.Importing}) {
		if open := d.questionsOf(&s); open.count > 0 && now.Sub(open.since) >= answerTime {
			overdue = append(overdue, s.ID)
		}
	}
	if len(overdue) == 0 {
		return nil
	}
	return []error{message.New("submission.questions_overdue", "n", strconv.Itoa(len(overdue)), "id", overdue[0].Hex())}
}
