using System.Diagnostics;

namespace Cluster.LifeApplications;

/// <summary>
/// Works a shop, and prints its ledger. A line <c>Begun ENTRY TIME</c> precedes each write, so that a kill hides none. A line
/// <c>OUTCOME ENTRY TIME MESSAGE</c> follows it. Times are those of the machine's monotonic clock, which all processes share.
/// An input line <c>NUMBER REQUEST</c> gets <c>Answer NUMBER WORDS</c>, <c>Corrupt NUMBER MESSAGE</c> or <c>Failed NUMBER MESSAGE</c>.
/// </summary>
internal sealed class Clerk(IShop shop, string instance)
{
    public async Task WorkAsync(int lanes)
    {
        using var timer = new PeriodicTimer(shop.Pace);
        while (!await TryOpenAsync()) await timer.WaitForNextTickAsync();
        await await Task.WhenAny(Enumerable.Range(0, lanes).Select(lane => Task.Run(() => WriteAsync(lane))));
    }

    public void ServeRequests()
    {
        while (Console.ReadLine()?.Split(' ') is [var number, var request]) _ = Task.Run(() => AnswerAsync(number, request));
    }

    private static string Describe(Exception failure) =>
        $"{failure.GetType().Name}: {failure.Message.ReplaceLineEndings(" ")}"
        + (failure.InnerException is { } inner ? $" < {Describe(inner)}" : "");

    private async Task<bool> TryOpenAsync()
    {
        try
        {
            await shop.OpenAsync();
            return true;
        }
        catch (Exception failure)
        {
            await Console.Error.WriteLineAsync($"not open yet: {Describe(failure)}");
            return false;
        }
    }

    private async Task WriteAsync(int lane)
    {
        using var timer = new PeriodicTimer(shop.Pace);
        for (int number = 1; await timer.WaitForNextTickAsync(); number++)
        {
            string entry = $"{instance}.{lane}.{number}";
            Console.WriteLine($"{Outcome.Begun} {entry} {Stopwatch.GetTimestamp()}");
            try
            {
                await shop.OrderAsync(lane, entry);
                Console.WriteLine($"{Outcome.Acknowledged} {entry} {Stopwatch.GetTimestamp()}");
            }
            catch (Exception failure)
            {
                Console.WriteLine($"{shop.OutcomeOf(failure)} {entry} {Stopwatch.GetTimestamp()} {Describe(failure)}");
            }
        }
    }

    private async Task AnswerAsync(string number, string request)
    {
        try
        {
            Console.WriteLine($"Answer {number} {string.Join(' ', await shop.AnswerAsync(request))}");
        }
        catch (Exception failure)
        {
            Console.WriteLine($"{(failure is InvalidDataException ? "Corrupt" : "Failed")} {number} {Describe(failure)}");
        }
    }
}
