"""Writes catalog.db, which has the tables of opm that list images. Run it in this directory, without that file."""
import sqlite3

db = sqlite3.connect("catalog.db")
db.executescript("""
PRAGMA page_size = 512;
CREATE TABLE operatorbundle (name TEXT PRIMARY KEY, csv TEXT, bundle TEXT, bundlepath TEXT, version TEXT);
CREATE TABLE related_image (image TEXT, operatorbundle_name TEXT,
    FOREIGN KEY(operatorbundle_name) REFERENCES operatorbundle(name) ON DELETE CASCADE);
INSERT INTO operatorbundle VALUES ('shop.v1', '{}', '{}', 'vendor.test/parts:bundle', '1.0.0');
INSERT INTO operatorbundle VALUES ('shop.v0', NULL, NULL, NULL, '0.1.0');
INSERT INTO related_image VALUES ('vendor.test/parts:operator', 'shop.v1');
""")
