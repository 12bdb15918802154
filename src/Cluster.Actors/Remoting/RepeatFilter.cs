namespace Cluster.Actors.Remoting;

/// <summary>Lets a log line on one subject pass once in a period. Strangers can invent subjects, so their number is bounded.</summary>
internal sealed class RepeatFilter(TimeSpan period)
{
    private const int SubjectsMax = 128;

    private readonly HashSet<string> _subjects = [];
    private long _since = Environment.TickCount64;

    /// <summary>Any thread.</summary>
    public bool IsNew(string subject)
    {
        lock (_subjects)
        {
            if (Environment.TickCount64 - _since > period.TotalMilliseconds)
            {
                _subjects.Clear();
                _since = Environment.TickCount64;
            }

            return _subjects.Count < SubjectsMax && _subjects.Add(subject);
        }
    }
}
