import { expect, it } from "vitest";
import { FEATURES } from "../src/features.ts";

/** The features of each released cluster version. A release adds its version here. */
const RELEASED = {
  1: "",
  2: `
    plan users writtenRows nestedSeries newestWriteRules agreedExpiry partialWildcards exactDepth namedColumns
    numberedSeries calendarDays outerWindows`,
  3: `
    renewedCredentials hiddenSeries ttlBelow splitSlots anyName exactLines computedFilters lastPassing lastNames
    followerConfirmedReads newFills laterAggregates countedBlocks feeds sources stateDigests contentDigests replacedFiles
    exports backups plainRows mode ttlOfPaths nodeQueries seriesProperties continuousQueries laterTypes templates`,
  4: `
    continuousOutput syncedChanges rowsAsBlocks nestedTemplates streamedDevices pathTags tagSets usage searchTerms
    seriesExpiry resumedReads severalDisks sizeSplits wildcardTypes`,
  5: `
    lostNodes deadNodes linkReports sparseHeartbeats batchedReads leaderSites weights metaVoters longPaths wholeNames
    influxContinuousQueries alerts damagedSnapshots mqttRules dashboards skippedSeries rowBatches widening heldValues
    influxqlReads localTime retentionPolicies deletions emptiedDevices databaseGrants archives tables`,
  6: `
    swappedAddresses continuousHistory meters echoedPings correctedBackupTimes fleetComparisons queryFindings heldGaps
    mqttEvents keyedTargets quotedNames composedClauses limitedSeries numericWidening deletedRows policyDefaults
    deviceTags matchedSeries deletionOwners alertBlindSpots checkedDrops alertHistory alertManagement alertConditions
    dashboardCharts shortenedProbations`,
};

it.each(Object.entries(RELEASED))("cluster version %s is released, and keeps its features", (version, released) => {
  const features = Object.entries(FEATURES).flatMap(([name, since]) => (since === Number(version) ? [name] : []));
  const advice = "released nodes do not know a new feature: give it the next cluster version";
  expect(new Set(features), advice).toEqual(new Set(released.match(/\w+/g)));
});
