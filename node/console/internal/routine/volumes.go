package routine

import (
	"cmp"
	"regexp"

	"dengbei/node/nodepb"
)

func volumeJobs() []Job {
	return []Job{
		view("volumes", "Volumes/Drain", "backup volume list", listVolumes),
		form("volumes/add", "Administration/AddVolume", "backup volume add NAME", addVolume),
		form("volumes/change", "Volumes/Drain", "backup volume drain NAME", changeVolume),
	}
}

func (r *Request) volumeName(name string) Cell {
	if name == "data" {
		return text(r.Text("volume.data"))
	}
	return Cell{Code: name}
}

func listVolumes(r *Request) error {
	all, err := r.Volumes.List(r.Ctx, &nodepb.ListVolumesRequest{})
	r.page.Actions = r.links("", "volumes/add")
	s := r.table("", "", "volume.name", "field.volume_path", "volume.state", "volumes.used", "volume.free", "volume.full", "people.action")
	for _, v := range all.GetVolumes() {
		mood := cmp.Or(map[string]Mood{"ready": good, "unreachable": bad, "read-only": bad}[v.GetState()], look)
		state := Cell{Text: r.word("volume.state", v.GetState()), Code: v.GetProblem(), Mood: mood}
		s.row(r.volumeName(v.GetName()), Cell{Code: v.GetLocation()}, state, text(r.Size(v.GetUsedBytes())), text(r.Size(v.GetFreeBytes())),
			text(day(v.GetFullAtMillis())), Cell{Links: r.links(v.GetName(), "volumes/change")})
	}
	s = r.table("copies.repository", "volumes.empty", "copies.repository", "volume.name", "column.state")
	for _, x := range all.GetRepositories() {
		state := Cell{Code: x.GetFailure()}
		if x.GetRefilling() {
			state.Text = r.Text("volumes.refilling")
		} else if x.GetMovingTo() != "" {
			state.Text = r.Text("volumes.moving")
		}
		s.row(text(r.Name(x.GetId())), r.volumeName(x.GetVolume()), state)
	}
	return err
}

var volumeNames = regexp.MustCompile(`^[a-z0-9-]{1,32}$`)

func addVolume(r *Request) error {
	f := r.form()
	name := f.Text("volume_name", "", required)
	f.Want(volumeNames.MatchString(name) && name != "data", "hint.volume_name")
	dir, lock := f.Text("volume_path", "", optional), f.Count("lock_days", 36500)
	switch {
	case !f.Accepted():
		return nil
	case dir == "":
		return r.done(failure(r.Volumes.Add(r.Ctx, &nodepb.AddVolumeRequest{Name: name, ObjectLockDays: lock})))
	}
	return r.done(failure(r.Administration.AddVolume(r.Ctx, &nodepb.NewVolume{Name: name, Path: dir})))
}

// changeVolume offers the one step that fits a volume's state.
func changeVolume(r *Request) error {
	all, err := r.Volumes.List(r.Ctx, &nodepb.ListVolumesRequest{})
	v := first(all.GetVolumes(), func(v *nodepb.Volume) bool { return v.GetName() == r.id() })
	if v == nil {
		return r.failOrRefuse(err, "form.gone")
	}
	r.section("").Facts = []Fact{{Name: r.Text("field.volume_path"), Value: v.GetLocation(), Code: true}, {Name: r.Text("volume.state"), Value: r.word("volume.state", v.GetState())}}
	f, key := r.form(), "volumes.resume"
	step := func() error {
		return failure(r.Volumes.Drain(r.Ctx, &nodepb.DrainVolumeRequest{Name: r.id(), Undo: key != "volumes.drain"}))
	}
	switch v.GetState() {
	case "ready", "read-only":
		key = "volumes.drain"
	case "new":
		step = func() error { return failure(r.Volumes.Add(r.Ctx, &nodepb.AddVolumeRequest{Name: r.id()})) }
	case "unreachable":
		req := &nodepb.GiveUpVolumeRequest{Name: r.id(), AcceptLoss: f.Check("accept_loss", false)}
		f.Confirm("final")
		key, step = "volumes.give_up", func() error { return failure(r.Volumes.GiveUp(r.Ctx, req)) }
	}
	if f.Submit = r.Text(key); f.Hidden("seen", v.GetState()) != v.GetState() {
		r.page.Form = nil
		return r.refuse("form.gone")
	}
	if !f.Accepted() {
		return nil
	}
	return r.done(step())
}
