package storage

import "skerry.dev/skerry/appliance/api/problem"

// Problems returns what is wrong with the storage of this node. It reads only memory.
func (s *Store) Problems() []problem.Problem {
	all := s.diskProblems()
	if why := s.bucketWriteError(); why != "" {
		all = append(all, problem.BucketWritesFail.New(why))
	}
	return all
}

// bucketWriteError returns the cause and the remedy if the bucket answers reads but takes no blobs, and otherwise "".
func (s *Store) bucketWriteError() string {
	if s.Bucket == nil {
		return ""
	}
	err := s.Bucket.Unwritten()
	if err == nil {
		return ""
	}
	return "the last write to the bucket failed: " + err.Error() +
		"; check the right to write and the quota of the bucket, then push again"
}
