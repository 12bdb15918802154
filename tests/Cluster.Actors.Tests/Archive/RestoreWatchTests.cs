using Cluster.Actors.Archive;
using Cluster.Archive.Verify;
using Cluster.ObjectStores.Stores;
using Xunit;

namespace Cluster.Actors.Tests.Archive;

public sealed class RestoreWatchTests
{
    private const long Second = 1_000_000, Noon = 1_800_000_000 * Second;

    private static readonly Guid Node = Guid.NewGuid();

    private static readonly Restorability Sound = new(Noon, Noon - 20 * Second, null)
    {
        Renewals = new Dictionary<Guid, long> { [Node] = Noon - 10 * Second },
    };

    private readonly RestoreWatch _watch = new(new ArchiveSettings());

    [Theory]
    [InlineData("damage", "a hole")]
    [InlineData("lag", "it ends at")]
    [InlineData("nothing", "there is no moment")]
    [InlineData("absence", "nothing from other arrives")]
    public void A_problem_is_checked_again_soon_and_counts_once_it_has_lasted(string kind, string text)
    {
        var check = kind switch
        {
            "damage" => Sound with { Problem = "a hole" },
            "lag" => Sound with { Through = Noon - 60 * Second },
            "nothing" => Sound with { Through = null },
            _ => Sound,
        };
        (Guid, string)[] running = kind == "absence" ? [(Node, "own"), (Guid.NewGuid(), "other")] : [(Node, "own")];
        _watch.Take(check, running, now: 0);
        Assert.Equal((null, check.Through, 4), (_watch.Verdict!.Problem, _watch.Verdict.Through, _watch.Pause.TotalSeconds));
        _watch.Take(check, running, now: 20 * Second);
        Assert.Contains(text, _watch.Verdict.Problem);

        _watch.Take(Sound, [(Node, "own")], now: 25 * Second);
        Assert.Equal((null, 10), (_watch.Verdict.Problem, _watch.Pause.TotalMinutes));
    }

    [Fact]
    public void The_forecast_scales_the_requests_of_the_last_hour_to_30_days()
    {
        var forecast = new RequestForecast();
        Assert.Null(forecast.Next(new StoreRequests(5000, 0, 0, 0), now: 0));
        StoreRequests? month = null;
        for (long second = 1; second <= 7200; second++)
            month = forecast.Next(new StoreRequests(5000 + 2 * second + 50 * Math.Min(second, 3000), 0, second, 0), second * Second);
        Assert.Equal(new StoreRequests(5_184_000, 0, 2_592_000, 0), month);
    }

    [Theory]
    [InlineData(false, false, 3000)]
    [InlineData(true, false, 3000 + 3 * 150)]
    [InlineData(true, true, 3000 + 3 * 900)]
    public void The_forecast_counts_the_checks_of_30_days_at_the_size_of_what_they_read(bool tests, bool onlyHashes, long bytes)
    {
        var settings = new ArchiveSettings
        {
            VerifyInterval = TimeSpan.FromDays(1), TestInterval = TimeSpan.FromDays(10), TestsOnlyHashes = onlyHashes,
        };
        var check = Sound with { LatestBytes = new Dictionary<int, long> { [0] = 100, [1] = 50 }, StoredBytes = 900 };
        Assert.Equal(bytes, RequestForecast.CheckBytes(settings, check, led: [0], tests));
    }
}
