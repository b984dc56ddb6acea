#!/usr/bin/env python3
"""Writes quay.db as a mirror registry has it, with small pages so that its trees have levels: python3 quay.py

Image N of 1 to 30 has one layer, the text "layer N", and the configuration {}. Its tag vN is alive, but that of image 1
has ended, and that of image 2 is hidden. What refers to image 3, to that again, and to image 1, has no tag. Image 30 is also
in a repository that was deleted. The names of tables and columns, and what was added to them later, are those of Quay 3.12.
"""
import hashlib, json, os, sqlite3

def blob(text, kind):
    return {"mediaType": kind, "digest": "sha256:" + hashlib.sha256(text.encode()).hexdigest(), "size": len(text)}

name = os.path.join(os.path.dirname(os.path.abspath(__file__)), "quay.db")
if os.path.exists(name):
    os.remove(name)
db = sqlite3.connect(name)
db.executescript("""
PRAGMA page_size = 512;
CREATE TABLE user (id INTEGER NOT NULL, uuid VARCHAR(36), username VARCHAR(255) NOT NULL, PRIMARY KEY (id));
CREATE TABLE repository (id INTEGER NOT NULL, namespace_user_id INTEGER, name VARCHAR(255) NOT NULL,
  visibility_id INTEGER NOT NULL, PRIMARY KEY (id),
  CONSTRAINT fk_user FOREIGN KEY(namespace_user_id) REFERENCES user (id));
CREATE TABLE manifest (id INTEGER NOT NULL, repository_id INTEGER NOT NULL, digest VARCHAR(255) NOT NULL,
  media_type_id INTEGER NOT NULL, manifest_bytes TEXT NOT NULL, PRIMARY KEY (id));
CREATE TABLE tag (id INTEGER NOT NULL, name VARCHAR(255) NOT NULL, repository_id INTEGER NOT NULL, manifest_id INTEGER,
  lifetime_start_ms BIGINT NOT NULL, lifetime_end_ms BIGINT, hidden BOOLEAN DEFAULT 0 NOT NULL, PRIMARY KEY (id));
ALTER TABLE manifest ADD COLUMN config_media_type VARCHAR(255);
INSERT INTO user VALUES (1, 'x', 'init');
INSERT INTO repository VALUES (7, 1, 'openshift/release', 1);
ALTER TABLE repository ADD COLUMN state INTEGER DEFAULT '0' NOT NULL;
INSERT INTO repository VALUES (8, 1, '5f0c8d7e-1a2b-4c3d-8e9f-000000000000', 1, 3);
""")
for n in range(1, 31):
    text = json.dumps({
        "schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json",
        "config": blob("{}", "application/vnd.oci.image.config.v1+json"),
        "layers": [blob("layer %d" % n, "application/vnd.oci.image.layer.v1.tar")],
        "annotations": {"padding": "x" * 30 * n},
    })
    digest = "sha256:" + hashlib.sha256(text.encode()).hexdigest()
    db.execute("INSERT INTO manifest VALUES (?, 7, ?, 3, ?, NULL)", (100 * n, digest, text))
    db.execute("INSERT INTO tag VALUES (?, ?, 7, ?, 1700000000000, ?, ?)",
               (n, "v%d" % n, 100 * n, 1700000000001 if n == 1 else None, n == 2))
    if n == 30:
        db.execute("INSERT INTO manifest VALUES (3001, 8, ?, 3, ?, NULL)", (digest, text))
        db.execute("INSERT INTO tag VALUES (3001, 'v30', 8, 3001, 1700000000000, NULL, 0)")
    about = digest
    for more in range({1: 1, 3: 2}.get(n, 0)):
        note = json.dumps({
            "schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json", "artifactType": "text/x.note",
            "config": blob("{}", "application/vnd.oci.empty.v1+json"), "layers": [],
            "subject": {"mediaType": "application/vnd.oci.image.manifest.v1+json", "digest": about, "size": 1},
        })
        about = "sha256:" + hashlib.sha256(note.encode()).hexdigest()
        # The later of the two comes first.
        db.execute("INSERT INTO manifest VALUES (?, 7, ?, 3, ?, NULL)", (100 * n + 9 - more, about, note))
db.commit()
db.execute("VACUUM")
db.close()
