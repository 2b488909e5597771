// Package itemjobs has the console's routine jobs that concern the holdings item by item. Their texts are in package routine.
package itemjobs

import (
	"slices"

	"dengbei/node/console/internal/routine"
)

// Jobs returns all pages.
func Jobs() []routine.Job {
	return slices.Concat(
		correctionJobs(),
		leftOutJobs(),
		fullTextJobs(),
		scanJobs(),
	)
}

// The moods, as the style sheet names them.
const (
	look routine.Mood = "look"
	bad  routine.Mood = "bad"
)

func text(s string) routine.Cell { return routine.Cell{Text: s} }
