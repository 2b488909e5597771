package offline

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"dengbei/node/durable"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
	"dengbei/replication/carrier"
)

const maxFolders = 200

func (s *Service) roots() []string {
	if folders := s.c.Node.Carriers.Folders; len(folders) > 0 {
		return folders
	}
	return []string{"/media", "/mnt"}
}

// ownDirs returns where the node keeps its data.
func (s *Service) ownDirs() []string {
	dirs := []string{s.c.Node.DataDir}
	for _, v := range s.c.Node.Volumes {
		if v.Path != "" {
			dirs = append(dirs, v.Path)
		}
	}
	return dirs
}

// targets lists the roots and two levels below them, without carriers and the node's own directories.
func (s *Service) targets() (all []*nodepb.OfflineFolder) {
	own, level := s.ownDirs(), s.roots()
	for range 3 {
		var next []string
		for _, dir := range level {
			_, notCarrier := os.Lstat(filepath.Join(dir, "bagit.txt"))
			free, err := carrier.Room(dir)
			inside := func(o string) bool { return strings.HasPrefix(dir+"/", filepath.Clean(o)+"/") }
			if len(all) == maxFolders || err != nil || notCarrier == nil || slices.ContainsFunc(own, inside) || !utf8.ValidString(dir) {
				continue
			}
			all = append(all, &nodepb.OfflineFolder{Path: dir, FreeBytes: free, OwnDisk: slices.ContainsFunc(own, func(o string) bool { return carrier.SameFileSystem(dir, o) })})
			entries, _ := os.ReadDir(dir) // what cannot be listed is no target
			for _, e := range entries {
				if e.IsDir() && !strings.ContainsAny(e.Name()[:1], ".$") && e.Name() != "lost+found" {
					next = append(next, filepath.Join(dir, e.Name()))
				}
			}
		}
		level = next
	}
	return all
}

// loaded lists the carriers in the targets. A medium stands for its parts, and what is unfinished is left out.
func (s *Service) loaded() (all []carrier.Loaded) {
	var dirs []string
	for _, t := range s.targets() {
		dirs = append(dirs, t.GetPath())
	}
	for _, l := range carrier.FindLoaded(append(dirs, s.roots()...)...) {
		if !isPartOf(l, all) && !strings.Contains(l.Dir(), workPrefix) && utf8.ValidString(l.Dir()) {
			all = append(all, l)
		}
	}
	return all
}

// Folders implements [nodepb.OfflineSetsServer].
func (s Server) Folders(ctx context.Context, _ *nodepb.ShowOfflineSetsRequest) (*nodepb.OfflineFolders, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	reply := &nodepb.OfflineFolders{Targets: s.targets()}
	for _, l := range s.loaded() {
		reply.Loaded = append(reply.Loaded, &nodepb.OfflineFolder{Path: l.Dir(), Number: l.Number})
	}
	return reply, nil
}

// workPrefix begins the name of the directory in which a medium is made.
const workPrefix = ".dengbei-unfinished-"

// scratch holds the registry export until it is encrypted.
func (s *Service) scratch(name string) string { return datadir.OfflineWork.Path(s.c.Node, name) }

func (s *Service) workDir(folder string) string {
	return filepath.Join(folder, workPrefix+s.c.Node.Centre)
}

// unfinished is saved while a run writes. It names the medium that is being registered, if any.
type unfinished struct {
	Number string `json:"number"`
	Source string `json:"source"`
	Target string `json:"target"`
}

func (s *Service) unfinished() durable.JSONFile[unfinished] {
	return durable.JSONFile[unfinished]{Path: datadir.OfflineMedium.Path(s.c.Node), MakeDir: true}
}

// cleanUp gives a medium that was registered its name, and removes whatever else a run has left: no deletion order would reach it.
func (s *Service) cleanUp(ctx context.Context) error {
	var u unfinished
	if found, err := s.unfinished().Load(&u); !found && err == nil {
		return nil
	}
	if _, err := os.Lstat(u.Source); err == nil {
		if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
			return err
		}
		all, err := s.c.Offsite.AllCarriers()
		if err == nil && all.Find(u.Number) != nil {
			err = moveMedium(u.Source, u.Target)
		}
		if err != nil {
			return err
		}
	}
	for _, t := range s.targets() { // an earlier run's drive may be back
		if _, err := os.Lstat(s.workDir(t.GetPath())); err == nil {
			if err := os.RemoveAll(s.workDir(t.GetPath())); err != nil {
				return err
			}
		}
	}
	return os.RemoveAll(s.scratch(""))
}

// moveMedium gives a finished medium its final name, durably.
func moveMedium(source, target string) error {
	if err := os.Rename(source, target); err != nil {
		return err
	}
	return durable.SyncExportDir(filepath.Dir(target))
}
