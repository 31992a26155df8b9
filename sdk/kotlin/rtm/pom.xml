<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>com.ringfleet</groupId>
    <artifactId>ringfleet-parent</artifactId>
    <version>0.1.0</version>
  </parent>

  <artifactId>ringfleet-rtm</artifactId>
  <description>The interface of Agora's RTM SDK 1.x on a ringfleet server. It is not a product of Agora.</description>

  <dependencies>
    <dependency>
      <groupId>com.ringfleet</groupId>
      <artifactId>ringfleet</artifactId>
    </dependency>
    <dependency>
      <groupId>junit</groupId>
      <artifactId>junit</artifactId>
    </dependency>
  </dependencies>

  <build>
    <!-- The interface is in Java, so that Kotlin apps may override its methods with or without nullable types. -->
    <sourceDirectory>src/main/java</sourceDirectory>
    <plugins>
      <plugin>
        <groupId>org.jetbrains.kotlin</groupId>
        <artifactId>kotlin-maven-plugin</artifactId>
        <executions>
          <execution>
            <id>compile</id>
            <configuration>
              <sourceDirs>
                <sourceDir>src/main/java</sourceDir>
                <sourceDir>src/main/kotlin</sourceDir>
              </sourceDirs>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>animal-sniffer-maven-plugin</artifactId>
      </plugin>
    </plugins>
  </build>
</project>
