using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;
using Xunit;

namespace Cluster.Scenarios.Life.Steps;

/// <summary>Scripts compute for a while beside the applications, and then each creates a list with pages.</summary>
internal static class LongScriptStep
{
    private const string Script = "local x = 0 for i = 1, 2000000 do x = x + i % 7 end return redis.call('rpush', KEYS[1], ARGV[1])";

    public static Task RunAsync(World world, Step step) =>
        Task.WhenAll(Enumerable.Range(0, 3).Select(_ => PushAsync(world, $"long-script:{world.Random.Next()}")));

    private static async Task PushAsync(World world, string key)
    {
        string element = string.Concat(Enumerable.Repeat(key, 200));
        var reply = await TryCallAsync(world, "EVAL", Script, "1", key, element);
        Reply? stored = null;
        await Poll.UntilAsync($"{key} is read", async () =>
            (stored = await TryCallAsync(world, "LRANGE", key, "0", "-1")) is { Kind: ReplyKind.Array } ? null : $"{stored}", Poll.Seldom);

        var elements = stored!.Value.Items!;
        Assert.All(elements, one => Assert.Equal(element, one.Text));
        Assert.InRange(elements.Length, reply is { Kind: ReplyKind.Integer } ? 1 : 0, reply is { IsDefiniteRefusal: true } ? 0 : 1);
    }

    /// <summary>Null if there is no reply.</summary>
    private static async Task<Reply?> TryCallAsync(World world, params string[] command)
    {
        try
        {
            return await world.Administrator.CallAsync(world.Fleet.Any(), command);
        }
        catch (Exception failure) when (Administrator.IsOutOfReach(failure))
        {
            return null;
        }
    }
}
