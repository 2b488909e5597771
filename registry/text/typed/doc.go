// Package typed reads text and values as people save and type them: encodings, full-width forms, dates, counts, retention terms, secrecy levels
// and archival codes.
//
// The gate, the inspection, packing, retention and the imports all use these parsers, so that they agree on what a value means. A parser
// reports false for what is ambiguous; it never guesses.
package typed
