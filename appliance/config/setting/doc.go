// Package setting reads the settings of a node from a file, environment variables and flags. A [Table] has one entry
// for each setting, and everything else is derived from that entry. For example, the entry
//
//	{
//		Key: "grace", Live: true,
//		Value:   setting.Age(&c.Grace),
//		Meaning: "`DURATION` for which deleted content can be undeleted",
//	}
//
// defines the key grace in skerry.yaml, the variable SKERRY_GRACE and the flag --grace. It also defines the validation,
// whether a reload applies a change, and the row in the manual. The default is the value that c.Grace has when the
// table is created.
//
// [Table.Resolve] reads the file, the variables and the flags, in order of rising precedence. It returns the origin of
// each value, and all mistakes with their positions. For an unknown name, it suggests the most similar known name. The
// package defines no settings itself, and opens no files.
package setting
