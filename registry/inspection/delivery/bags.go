package delivery

import (
	"errors"
	"path"
	"slices"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/internal/unpack"
)

// MayHoldBags reports by their names whether [Options.AllBags] can find a bag among files.
func MayHoldBags(files []intake.File) bool {
	return slices.ContainsFunc(files, func(f intake.File) bool { return isBagMark(f.Path) || unpack.KindByName(f.Path) != "" })
}

func isBagMark(file string) bool {
	name := path.Base(file)
	return name == bagDeclaration || strings.HasPrefix(name, "manifest-") && manifestName.MatchString(name)
}

// otherBags checks the bags that are not the package itself: in its folders, and in its archives.
func (r *reading) otherBags(form string) error {
	if !r.opt.AllBags || form == FormStream || form == FormCases {
		return nil
	}
	own := []string{r.base}
	if form != FormBag {
		own = nil
	}
	// Whoever hands a bag in as a plain folder wants it taken as it is.
	lenient := func(folder string) bool { return form == FormFolder && (folder == "" || folder == r.only()) }
	return r.bagsBelow(own, lenient, 0, nil, func(prefix string, bag *reading, fails bool) {
		for _, c := range bag.checked {
			r.look(c.Rule, c.Files, c.Bytes)
		}
		for _, f := range bag.out.Faults {
			var params []string
			for name, value := range f.Params {
				params = append(params, name, value)
			}
			r.fault(f.Code, f.Fail && fails, prefix+f.Path, params)
		}
		for item, n := range bag.out.Omitted {
			if r.out.Omitted == nil {
				r.out.Omitted = map[string]int{}
			}
			r.out.Omitted[item] += n
		}
	})
}

// bagsBelow gives found a reading of each bag but those in done. room is what archives within archives may still unpack to.
func (r *reading) bagsBelow(done []string, lenient func(folder string) bool, depth int, room *int64, found func(prefix string, bag *reading, fails bool)) error {
	// A valid bag vouches for the bytes in its payload: a bag among them is content, and was invalid when it was packed.
	seen, valid := map[string]bool{}, map[string]bool{}
	for _, folder := range done {
		seen[folder], valid[folder+bagPayload] = true, !r.out.Failed()
	}
	isContent := func(name string) bool {
		for i, c := range name {
			if c == '/' && valid[name[:i+1]] {
				return true
			}
		}
		return false
	}
	for i, f := range r.files {
		if err := r.ctx.Err(); err != nil {
			return err
		}
		if kind := unpack.KindByName(f.Path); kind != "" && depth < maxNesting {
			within := func(prefix string, bag *reading, fails bool) { found(prefix, bag, fails && !isContent(f.Path)) }
			if err := r.bagsWithin(i, kind, depth, room, within); err != nil {
				return err
			}
		}
		folder, _ := path.Split(f.Path)
		if !isBagMark(f.Path) || seen[folder] {
			continue
		}
		seen[folder] = true
		bag := newReading(r.ctx, r.tree, Options{})
		bag.folded = r.folded
		bag.enter(folder)
		if err := bag.bagOrRemains(); err != nil {
			return err
		}
		valid[folder+bagPayload] = bag.has(bagDeclaration) && !bag.out.Failed()
		found("", bag, !lenient(folder) && !isContent(folder))
	}
	return nil
}

func (r *reading) bagsWithin(i int, kind unpack.Kind, depth int, room *int64, found func(prefix string, bag *reading, fails bool)) (err error) {
	if room == nil {
		room = new(max(maxUnpackedBytes, maxRatio*min(r.files[i].SizeBytes, 1<<50)))
	}
	if *room < 0 { // the inspection calls such an archive unread
		return nil
	}
	inner, end, err := r.openArchive(i, string(kind))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, end.Close()) }()
	for _, f := range inner.files {
		*room -= f.SizeBytes
	}
	if inner.container == "" || *room < 0 {
		return nil
	}
	inner.names()
	return inner.bagsBelow(nil, func(string) bool { return false }, depth+1, room, func(prefix string, bag *reading, fails bool) {
		found(r.files[i].Path+"/"+prefix, bag, fails)
	})
}

// bagOrRemains checks the bag at base. A manifest beside a folder "data" is what is left of one without its declaration.
func (r *reading) bagOrRemains() error {
	if r.has(bagDeclaration) {
		if err := r.bag(); err != nil {
			return err
		}
		return r.verify()
	}
	if i, _ := r.find(bagPayload); i < len(r.files) && strings.HasPrefix(r.name(i), bagPayload) {
		r.warn("bag_undeclared", r.base)
	}
	return nil
}
