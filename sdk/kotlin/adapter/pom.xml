<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>com.ringfleet</groupId>
    <artifactId>ringfleet-parent</artifactId>
    <version>0.1.0</version>
  </parent>

  <artifactId>ringfleet-adapter</artifactId>
  <description>Lets the conformance suite drive the client. It is not shipped.</description>

  <properties>
    <kotlin.explicitApi>disable</kotlin.explicitApi>
    <maven.install.skip>true</maven.install.skip>
  </properties>

  <dependencies>
    <dependency>
      <groupId>com.ringfleet</groupId>
      <artifactId>ringfleet</artifactId>
    </dependency>
  </dependencies>

  <build>
    <finalName>ringfleet-adapter</finalName>
    <plugins>
      <plugin>
        <groupId>org.jetbrains.kotlin</groupId>
        <artifactId>kotlin-maven-plugin</artifactId>
      </plugin>
      <plugin>
        <artifactId>maven-dependency-plugin</artifactId>
        <executions>
          <execution>
            <phase>package</phase>
            <goals><goal>copy-dependencies</goal></goals>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
