<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>com.ringfleet</groupId>
    <artifactId>ringfleet-parent</artifactId>
    <version>0.1.0</version>
  </parent>

  <artifactId>ringfleet-telecom</artifactId>
  <description>Shows calls through Android's Telecom, with their notifications and foreground service</description>

  <dependencies>
    <dependency>
      <groupId>com.ringfleet</groupId>
      <artifactId>ringfleet</artifactId>
    </dependency>
    <dependency>
      <groupId>org.robolectric</groupId>
      <artifactId>android-all</artifactId>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.jetbrains.kotlin</groupId>
        <artifactId>kotlin-maven-plugin</artifactId>
      </plugin>
      <!-- An AAR has a manifest, which the app's build merges into its own. -->
      <plugin>
        <artifactId>maven-antrun-plugin</artifactId>
        <executions>
          <execution>
            <id>aar</id>
            <phase>package</phase>
            <goals><goal>run</goal></goals>
            <configuration>
              <target>
                <property name="base" value="${project.build.directory}/${project.build.finalName}" />
                <touch file="${project.build.directory}/R.txt" />
                <zip destfile="${base}.aar">
                  <zipfileset file="${base}.jar" fullpath="classes.jar" />
                  <fileset file="${project.basedir}/src/main/AndroidManifest.xml" />
                  <fileset file="${project.build.directory}/R.txt" />
                </zip>
                <attachartifact file="${base}.aar" type="aar" />
              </target>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
