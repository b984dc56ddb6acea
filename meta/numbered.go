package meta

// A Numbered is a repository with its number. A later repository has a higher number, even if it has the same name.
type Numbered struct {
	Name   RepoName
	Number uint32
}

// RepositoryNumber returns the number of a repository, or [ErrRepositoryUnknown].
func (db *DB) RepositoryNumber(repo RepoName) (number uint32, err error) {
	err = db.view(func(tx *txn) error {
		r, err := findRepo(tx, repo)
		number = uint32(r)
		return err
	})
	return number, err
}

// RepositoriesUnder returns the repositories whose names begin with prefix, sorted by name. Unlike [DB.Repositories],
// it includes those that have only blobs or deleted images.
func (db *DB) RepositoriesUnder(prefix string) (all []Numbered, err error) {
	err = db.view(func(tx *txn) error {
		for rest, v := range under(bucket(tx, bucketNames), []byte(prefix)) {
			r, _ := parseRepo(v)
			all = append(all, Numbered{RepoName(prefix + string(rest)), uint32(r)})
		}
		return nil
	})
	return all, err
}

// RepositoriesAfter returns the repositories with a higher number, in the order of their numbers.
func (db *DB) RepositoriesAfter(number uint32) (all []Numbered, err error) {
	err = db.view(func(tx *txn) error {
		for k, v := range following(bucket(tx, bucketRepos), nil, keyRepo(repoID(number))) {
			var rec repoRecord
			if err := decode(v, &rec); err != nil {
				return err
			}
			r, _ := parseRepo(k)
			all = append(all, Numbered{RepoName(rec.Name), uint32(r)})
		}
		return nil
	})
	return all, err
}
