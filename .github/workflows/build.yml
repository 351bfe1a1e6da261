name: Build

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: build-${{ github.ref }}
  cancel-in-progress: true

jobs:
  verify:
    name: Verify (JDK ${{ matrix.java }})
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        include:
          - java: 17
          # The only one of them on which a monitor pins a virtual thread
          - java: 21
          - java: 25
            options: -Pfull
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: ${{ matrix.java }}
          cache: maven
      - name: Verify without optional programs
        if: ${{ !matrix.options }}
        run: .ci/bare mvn -B -ntp verify
      - name: Install the programs that the long tests need
        if: matrix.options
        run: |
          sudo apt-get update
          sudo apt-get install -y --no-install-recommends redis-server postgresql mariadb-server prometheus lua5.4
          command -v chromedriver || sudo apt-get install -y --no-install-recommends chromium chromium-driver
      - name: Verify with all tests
        if: matrix.options
        run: mvn -B -ntp verify ${{ matrix.options }}
      - name: Name the skipped tests
        if: matrix.options
        run: .ci/skipped-tests
      - name: Run the fault campaign
        if: matrix.options
        run: .ci/campaign
      - name: Test upgrades from earlier versions
        if: matrix.options
        run: .ci/upgrades && .ci/released-tests
      - name: Test with the other versions of Spring Boot
        if: matrix.options
        run: |
          .ci/spring-boot 3.5.0 LinkageTests
          for version in 3.5.16 4.0.10 4.2.0; do .ci/spring-boot "$version"; done
      - name: Test applications outside the build
        if: matrix.java == 17
        run: .ci/consumers

  release:
    name: Try a release
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 17
          cache: maven
      - name: Build what would be published
        run: .ci/release 0.0.1

  sample:
    name: Run the sample
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 17
          cache: maven
      - name: Start the sample, wait until it is healthy, stop it
        run: |
          mvn -B -ntp -pl sample-app -am spring-boot:run > sample.log 2>&1 &
          sample=$!
          healthy=false
          for attempt in $(seq 1 120); do
            if curl -fsS --max-time 5 http://localhost:8080/actuator/health 2> /dev/null; then
              healthy=true
              break
            fi
            kill -0 "$sample" 2> /dev/null || break
            sleep 2
          done
          kill "$sample" 2> /dev/null || true
          wait "$sample" || true
          if [ "$healthy" != true ]; then
            cat sample.log
            exit 1
          fi
