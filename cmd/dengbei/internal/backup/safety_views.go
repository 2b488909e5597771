package backup

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
)

type copyStandingView struct {
	Kind     string `json:"kind"`
	Centre   string `json:"centre"`
	Obstacle string `json:"obstacle,omitempty"` // why it does not count
}

func standingsOf(r *nodepb.RepositorySafety) []copyStandingView {
	all := []copyStandingView{}
	for _, x := range r.GetStandings() {
		all = append(all, copyStandingView{x.GetKind(), x.GetCentre(), x.GetObstacle()})
	}
	return all
}

func printOwnFault(w io.Writer, r *nodepb.RepositorySafety) {
	for _, x := range r.GetStandings() {
		if x.GetKind() == "own" && x.GetObstacle() != "" {
			fmt.Fprintf(w, "; the copy here does not count (%s)", x.GetObstacle())
		}
	}
}

type recoverableView struct {
	State    string   `json:"state"`
	Answer   string   `json:"answer"`
	Means    []string `json:"means"`
	Problems []string `json:"problems"`
}

func recoverableOf(r *nodepb.Recoverability) recoverableView {
	texts := func(notes []*nodepb.RecoveryNote) []string {
		all := []string{}
		for _, n := range notes {
			all = append(all, n.GetText())
		}
		return all
	}
	return recoverableView{r.GetState(), r.GetAnswer().GetText(), texts(r.GetMeans()), texts(r.GetProblems())}
}

func (v recoverableView) print(w io.Writer) {
	fmt.Fprintf(w, "recovery\t%s\n", term.Safe(cmp.Or(v.Answer, v.State)))
	for _, line := range slices.Concat(v.Problems, v.Means) {
		fmt.Fprintf(w, "\t%s\n", term.Safe(line))
	}
}
