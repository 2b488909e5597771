// Package approval stores an authority's signed auto-approval policy, and says which submissions it covers.
package approval
