package raft

import (
	"testing"

	hraft "github.com/hashicorp/raft"
)

func TestOnlyACurrentLeaderContradictsAnAppliedEntry(t *testing.T) {
	applied, term := entryID{index: 10, term: 3}, uint64(5)
	for theirs, want := range map[entryID]bool{
		{0, 0}: false, {9, 2}: false, {9, 3}: false, {10, 3}: false, {11, 3}: false, {11, 4}: false,
		{9, 4}: true, {10, 2}: true, {10, 4}: true, {11, 2}: true,
	} {
		for _, leader := range []uint64{term - 1, term, term + 1} {
			for _, request := range []any{
				&hraft.AppendEntriesRequest{Term: leader, PrevLogEntry: theirs.index, PrevLogTerm: theirs.term},
				&hraft.AppendEntriesRequest{Term: leader, Entries: []*hraft.Log{
					{Index: theirs.index, Term: theirs.term}, {Index: 12, Term: 4},
				}},
				&hraft.InstallSnapshotRequest{Term: leader, LastLogIndex: theirs.index, LastLogTerm: theirs.term},
			} {
				if _, found := contradiction(request, applied, term); found != (want && leader >= term) {
					t.Errorf("%T of term %d with %v: contradiction %t", request, leader, theirs, found)
				}
			}
		}
	}
}
