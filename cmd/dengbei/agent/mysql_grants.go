package agent

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// checkGrants fails unless the account sees everything in the database. mysqldump silently leaves out the tables, triggers and
// routines that it cannot see.
func (c *mysqlConn) checkGrants(database string) error {
	grants, err := c.lines("SHOW GRANTS") // with those of the active roles
	if err != nil {
		return err
	}
	var account string
	var hasProc bool
	err = c.fields([]string{"CURRENT_USER()", "IF(VERSION() LIKE '%MariaDB%' OR VERSION() LIKE '5.%', 'proc', '')"}, "DUAL", func(f []string) {
		account, hasProc = f[0], f[1] != ""
	})
	if err != nil {
		return err
	}
	missing := missingGrants(grants, database, hasProc)
	if len(missing) == 0 {
		return nil
	}
	return fmt.Errorf("account %s cannot see all of database %s, so the dump would be incomplete: grant it %s", account, database, strings.Join(missing, " and "))
}

// missingGrants returns what must be granted beside grants, the rows of SHOW GRANTS. hasProc says that the server keeps its routines
// in mysql.proc, as MariaDB and MySQL 5 do.
func missingGrants(grants []string, database string, hasProc bool) (missing []string) {
	held := privilegesOn(grants, database, "")
	has := func(privileges []string, one ...string) bool {
		return slices.ContainsFunc(privileges, func(p string) bool { return p == "ALL PRIVILEGES" || slices.Contains(one, p) })
	}
	need := slices.DeleteFunc([]string{"SELECT", "SHOW VIEW", "TRIGGER", "EVENT"}, func(p string) bool { return has(held, p) })
	if len(need) > 0 {
		missing = append(missing, strings.Join(need, ", ")+" ON "+quoteName(database)+".*")
	}
	switch {
	case has(held, "EXECUTE", "ALTER ROUTINE", "SHOW CREATE ROUTINE"):
		// Every routine is listed, and mysqldump fails on one whose text it may not read.
	case hasProc && !has(privilegesOn(grants, "mysql", "proc"), "SELECT"):
		missing = append(missing, "SELECT ON mysql.proc")
	case !hasProc && !has(privilegesOn(grants, "", ""), "SELECT", "SHOW_ROUTINE"):
		missing = append(missing, "SHOW_ROUTINE ON *.*")
	}
	return missing
}

// privilegesOn returns the privileges that hold for a whole table, for all of a database if table is "", or for the server if
// both are.
func privilegesOn(grants []string, database, table string) (held []string) {
	const name = "(\\*|(?:`[^`]*`)+|(?:\"[^\"]*\")+)"
	row := regexp.MustCompile("^(GRANT|REVOKE) ([^`]+?) ON " + name + `\.` + name + " (?:TO|FROM) ")
	for _, grant := range grants {
		m := row.FindStringSubmatch(grant)
		if m == nil || m[3] != "*" && (database == "" || !matchesDatabase(unquoteName(m[3]), database)) || m[4] != "*" && unquoteName(m[4]) != table {
			continue
		}
		privileges := strings.Split(strings.ReplaceAll(m[2], ", ", ","), ",")
		if m[1] == "GRANT" {
			held = append(held, privileges...)
		} else { // MySQL's partial revokes follow the grants
			held = slices.DeleteFunc(held, func(p string) bool { return slices.Contains(privileges, p) })
		}
	}
	return held
}

func unquoteName(quoted string) string {
	quote := quoted[:1]
	return strings.ReplaceAll(quoted[1:len(quoted)-1], quote+quote, quote)
}

// matchesDatabase matches the name of a database in a grant, where % and _ are wildcards as in LIKE. Case is ignored, as servers on
// Windows do.
func matchesDatabase(pattern, database string) bool {
	expression := strings.NewReplacer(`\\_`, "_", `\\%`, "%", "_", ".", "%", ".*").Replace(regexp.QuoteMeta(pattern))
	ok, _ := regexp.MatchString("(?is)^"+expression+"$", database) // a name that is no UTF-8 does not match
	return ok
}
