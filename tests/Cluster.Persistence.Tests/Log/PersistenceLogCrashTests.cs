using Cluster.TestSupport;
using Xunit;

namespace Cluster.Persistence.Tests.Log;

public class PersistenceLogCrashTests
{
    [Fact]
    public void A_power_failure_loses_nothing_acknowledged_and_leaves_no_partial_batch()
    {
        int compactions = 0;
        int lives = Loops.Of(100);
        for (int seed = 0; seed < lives; seed++) compactions += Live(seed, failSyncs: false).Compactions;
        Assert.True(compactions > lives, $"only {compactions} compactions in {lives} lives");
    }

    [Fact]
    public void Nothing_acknowledged_is_lost_when_syncs_fail()
    {
        int failed = 0;
        int lives = Loops.Of(60);
        for (int seed = 0; seed < lives; seed++) failed += Live(1_000_000 + seed, failSyncs: true).FailedSyncs;
        Assert.True(failed > lives / 2, $"only {failed} failed syncs in {lives} lives");
    }

    [Fact]
    public void A_crash_at_any_disk_operation_loses_nothing_acknowledged()
    {
        for (int seed = 0; seed < Loops.Of(2); seed++)
        {
            int operation = 0;
            while (Crash(seed, operation)) operation++;
            Assert.True(operation > 100, $"seed {seed} has only {operation} operations");
        }
    }

    private static bool Crash(int seed, int operation)
    {
        try
        {
            return new PersistenceLogLife(seed).RunUntilCrash(120, operation);
        }
        catch (Exception error)
        {
            throw new InvalidOperationException($"seed {seed}, stopped at operation {operation}: {error}", error);
        }
    }

    private static PersistenceLogLife Live(int seed, bool failSyncs)
    {
        PersistenceLogLife life = new(seed, failSyncs);
        try
        {
            life.Run(150);
        }
        catch (Exception error)
        {
            throw new InvalidOperationException($"seed {seed}{(failSyncs ? ", failing syncs" : "")}: {error}", error);
        }

        return life;
    }
}
