package match_test

import (
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/scans/scantest"
)

// Each name has a vulnerability in all versions.
const mavenNames = `org.apache.tomcat:tomcat-catalina org.apache.tomcat:tomcat org.apache.tomcat.embed:tomcat-embed-el
	junit:junit org.jenkins-ci.plugins:junit org.jenkins-ci.plugins:groovy io.jenkins.plugins:testng org.webjars:rhino
	log4j:log4j org.springframework:spring-core org.xerial:sqlite-jdbc com.google.guava:guava org.postgresql:postgresql
	org.apache.poi:poi org.apache.ant:ant org.apache.derby:derby org.hsqldb:hsqldb org.example.mail:core org.other:cache
	dom4j:dom4j org.dom4j:dom4j org.fork:dom4j io.projectreactor.netty:reactor-netty com.h2database:h2
	org.eclipse.jetty:jetty-server`

func TestAJarIsIdentifiedByItsManifestAndItsClasses(t *testing.T) {
	const (
		tomcat = "Implementation-Title: Apache Tomcat\nImplementation-Version: 10.1.20\n"
		junit  = "Implementation-Title: JUnit\nImplementation-Version: 4.13.2\nImplementation-Vendor-Id: junit\n"
		driver = "Implementation-Title: PostgreSQL JDBC Driver\nImplementation-Version: 42.5.5\n" +
			"Automatic-Module-Name: org.postgresql.jdbc\n"
	)
	rows := []scantest.Row{scantest.Rated("CVE-1", scan.High)}
	for name := range strings.FieldsSeq(mavenNames) {
		rows = append(rows, scantest.Patched("maven", name, "CVE-1", "9999", "GHSA"))
	}
	job := newJob(t, rows...)
	// want has the name, the version, and the assumed name or the reason why the jar is not assessed.
	for _, c := range []struct{ file, manifest, classes, want string }{
		{
			"catalina", tomcat + "Bundle-Name: tomcat-cat\n alina", "org/apache/catalina",
			"tomcat-catalina 10.1.20 org.apache.tomcat:tomcat-catalina",
		},
		{"catalina", tomcat, "org/apache/catalina", "catalina 10.1.20 org.apache.tomcat:tomcat-catalina"},
		{
			"tomcat10-catalina-10.1.20", tomcat + "Bundle-Name: tomcat-catalina", "org/apache/catalina",
			"tomcat10-catalina 10.1.20 org.apache.tomcat:tomcat-catalina",
		},
		{
			"tomcat-embed-el", tomcat + "Bundle-Name: tomcat-embed-jasper-el", "org/apache/el",
			"tomcat-embed-jasper-el 10.1.20 org.apache.tomcat.embed:tomcat-embed-el",
		},
		{"tomcat-i18n-de", tomcat, "", "tomcat-i18n-de 10.1.20"},
		{"bootstrap", tomcat, "org/apache/catalina", "bootstrap 10.1.20 unidentified jar"},
		{
			"signed", junit + "\n" + strings.Repeat("Name: a\nDigest: b\n\n", 250_000), "org/junit",
			"junit 4.13.2 junit:junit",
		},
		{"poi4-4.0.1", "", "org/apache/poi", "poi4 4.0.1 org.apache.poi:poi"},
		{"poi2-4.0.1", "", "org/apache/poi", "poi2 4.0.1"},
		{"junit-4.13.2", junit, "org/junit", "junit 4.13.2 junit:junit"},
		{"junit-4.13.2", "", "", "junit 4.13.2 junit:junit"},
		{"groovy-5.0.0", "", "groovy/lang org/codehaus/groovy", "groovy 5.0.0"},
		{"testng-7.0", "", "org/testng", "testng 7.0"},
		{"rhino-1.7", "", "org/mozilla/javascript", "rhino 1.7"},
		{"groovy-2.0", "", "hudson/plugins/groovy", "groovy 2.0 org.jenkins-ci.plugins:groovy"},
		{
			"plugin", "Short-Name: testng\nPlugin-Version: 1.5 (private)\nJenkins-Version: 2.400", "",
			"testng 1.5 io.jenkins.plugins:testng",
		},
		{"log4j-1.2-api", "Implementation-Version: 2.17.1", "org/apache/log4j", "log4j-1.2-api 2.17.1 unidentified jar"},
		{"log4j-1.2-api", "", "org/apache/log4j", "log4j-1.2-api.jar unidentified jar"},
		{
			"log4j-1.2-1.2.17", "Bundle-Name: Apache Log4j\nBundle-SymbolicName: org.apache.log4j", "org/apache/log4j",
			"log4j-1.2 1.2.17 log4j:log4j",
		},
		{
			"spring3-core-3.x", "Implementation-Title: spring-core\nImplementation-Version: 4.3.30.RELEASE",
			"org/springframework/core", "spring3-core 4.3.30.RELEASE org.springframework:spring-core",
		},
		{
			"hsqldb-2.6.0", "Specification-Title: HSQLDB\nSpecification-Version: 2.7.1\nImplementation-Version: private",
			"org/hsqldb", "hsqldb 2.7.1 org.hsqldb:hsqldb",
		},
		{
			"org.eclipse.jetty.server_8.1", "Bundle-SymbolicName: org.eclipse.jetty.server\nBundle-Version: 8.1",
			"org/eclipse/jetty", "org.eclipse.jetty.server_8.1 8.1 org.eclipse.jetty:jetty-server",
		},
		{"com.shop.pay-1.0", "Bundle-SymbolicName: com.shop.pay", "com/shop", "com.shop.pay 1.0 unidentified jar"},
		{"shop-1.0", junit, "com/shop", "shop 1.0"},
		{"driver", driver, "org/postgresql", "driver 42.5.5 org.postgresql:postgresql"},
		{
			"ant", "\nName: a/\nImplementation-Version: 9.9\n\nName: org/apache/tools/ant/\nImplementation-Version: 1.10.13",
			"org/apache/tools/ant", "ant 1.10.13 org.apache.ant:ant",
		},
		{
			"derby", "Bundle-SymbolicName: derby\nBundle-Version: 10.14.2000000.1828579", "org/apache/derby",
			"derby 10.14.2.0 org.apache.derby:derby",
		},
		{"poi-ooxml", "Implementation-Title: POI\nImplementation-Version: 4.0.1", "org/apache/poi", "poi-ooxml 4.0.1"},
		{"sqlite-jdbc-3.4", "", "org/sqlite", "sqlite-jdbc 3.4 org.xerial:sqlite-jdbc"},
		{"guava-31.1-jre", "Bundle-Version: 31.1.0.jre", "com/google/common", "guava 31.1-jre com.google.guava:guava"},
		{"h2-1.4", "", "org/h2", "h2 1.4 com.h2database:h2"},
		{"reactor-netty-1.0", "", "reactor/core", "reactor-netty 1.0 io.projectreactor.netty:reactor-netty"},
		{"dom4j-1.6", "", "org/dom4j", "dom4j 1.6 dom4j:dom4j or org.dom4j:dom4j"},
		{"core-1.0", "", "com/shop/core", "core 1.0 has the name of org.example.mail:core, but seems to be another project"},
		{
			"cache-1.0", "Implementation-Vendor-Id: com.shop", "cache",
			"cache 1.0 has the name of org.other:cache, but seems to be another project",
		},
	} {
		r := run(t, job, read(t, job, files{scantest.Jar(t, c.file+".jar", c.manifest, strings.Fields(c.classes)...)}))
		p := r.Packages[0]
		got := strings.Join(strings.Fields(p.Name+" "+p.Version+" "+p.Assumed+" "+p.Unassessed), " ")
		if got != c.want || (p.Assumed == "") != (len(p.Findings) == 0) {
			t.Errorf("%s: %s with %d findings, want %s", c.file, got, len(p.Findings), c.want)
		}
	}
}

func TestOnlyItsOwnPOMStandsForAJar(t *testing.T) {
	c := newTable(t)
	spring := text("META-INF/MANIFEST.MF", "Implementation-Title: spring-beans\nImplementation-Version: 5.3.15\n")
	c.add("a merged library", "Covered spring-beans<5.3.18",
		files{scantest.Zip(t, "beans.jar", spring, scantest.POM("org.example", "asm", "9.0"))})
	c.add("its own", "Covered org.springframework:spring-beans<5.3.18",
		files{scantest.Zip(t, "beans.jar", spring, scantest.POM("org.springframework", "spring-beans", "5.3.15"))})
	c.add("a version in the name", "Covered",
		files{scantest.Zip(t, "spring-beans-1.2-api.jar", scantest.POM("org.example", "spring-beans-1.2-api", "2.0"))})
	c.check()
}

func TestJavaThatIsNotReadIsNotAssessed(t *testing.T) {
	c := newTable(t)
	inner := scantest.Spring4Shell(t)
	c.add("a ZIP file", "Covered a.plugin?", debian, files{scantest.Zip(t, "a.plugin", inner)})
	c.add("without Java", "Covered", debian, files{scantest.Zip(t, "a.zip", text("a.txt", "a"))})
	c.add("in a jar", "Covered b.zip?", debian, files{scantest.Zip(t, "a-1.0.jar", scantest.Zip(t, "b.zip", inner))})
	const script = "#!/bin/sh\nexec java -jar $0\n"
	c.add("a launch script", "Covered shop?", debian, files{text("opt/shop", script+scantest.Zip(t, "a", inner).Content)})
	c.add("only a script", "Covered", debian, files{text("opt/shop", script)})
	c.add("a module", "Covered a.jmod?", debian, files{text("a.jmod", "JM\x01\x00"+inner.Content)})
	c.add("linked modules", "Covered modules?", debian, files{text("opt/shop/lib/modules", "\xda\xda\xfe\xca")})
	c.add("a tar file", "Covered a.tar.gz?", debian, files{text("a.tar.gz", "a")})
	c.add("classes", "Covered A.class?", debian, files{text("opt/a/b/A.class", "a"), text("opt/a/c/B.class", "b")})
	c.check()
}
