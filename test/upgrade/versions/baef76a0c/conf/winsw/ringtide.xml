<?xml version="1.0" encoding="utf-8"?>
<!--
  Runs a Ringtide node as a Windows service, with WinSW 2 (https://github.com/winsw/winsw).
  UNTESTED: this file follows WinSW's documentation, and has never run on Windows.

  1. Create a directory for the node, outside the installation. It gets the data and the logs.
  2. Copy into it: the installation's conf directory, this file, and WinSW's program under the name ringtide.exe.
  3. Set RINGTIDE below. For a node of a cluster, remove the flag "single", and set seed_nodes in conf.
  4. In that directory, run as an administrator:

       icacls . /grant "*S-1-5-19:(OI)(CI)M"
       ringtide.exe install
       ringtide.exe start

     The first command lets the service's account, LocalService, write there.

  To upgrade, stop the service, set RINGTIDE to the new directory, and start the service.
-->
<service>
  <id>ringtide</id>
  <name>Ringtide</name>
  <description>Ringtide time-series database</description>

  <env name="RINGTIDE" value="C:\ringtide-0.6.0"/>
  <workingdirectory>%BASE%</workingdirectory>
  <executable>%RINGTIDE%\bin\ringtide.cmd</executable>
  <startarguments>start --single</startarguments>
  <!-- Ending the process would skip the clean stop. -->
  <stopexecutable>%RINGTIDE%\bin\ringtide.cmd</stopexecutable>
  <stoparguments>stop</stoparguments>
  <stoptimeout>60 sec</stoptimeout>
  <onfailure action="restart" delay="10 sec"/>

  <serviceaccount>
    <domain>NT AUTHORITY</domain>
    <user>LocalService</user>
  </serviceaccount>

  <logpath>%BASE%\logs</logpath>
  <log mode="roll-by-size">
    <sizeThreshold>10240</sizeThreshold>
    <keepFiles>8</keepFiles>
  </log>
</service>
