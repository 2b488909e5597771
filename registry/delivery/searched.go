package delivery

import "maps"

// Searched remembers the files of one [Tree] in which [Classified] or [Secrecy] has found nothing, so that no later search opens them.
// Archives and encapsulated packages are never among them. It holds no names and no content. The zero value knows of no file.
type Searched struct {
	columns map[string]string // that tables were read with
	clean   []bool            // by place in the tree
}

// begin forgets what was found with other columns, under which another heading may be that of the secrecy level.
func (s *Searched) begin(files int, columns map[string]string) {
	if len(s.clean) != files || !maps.Equal(s.columns, columns) {
		s.columns, s.clean = maps.Clone(columns), make([]bool, files)
	}
}

func (s *Searched) isClean(file int) bool { return s != nil && file < len(s.clean) && s.clean[file] }
